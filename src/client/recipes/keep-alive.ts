import { sleep } from "../../common/timers/index.ts";
import { type api, CODE } from "../../wire/proto/index.ts";
import {
  type Client,
  Deadline,
  lease,
  type MessageStream,
  StatusError,
  within,
} from "../core/index.ts";

type Renewal = api.LeaseKeepAliveResponse;
type Renewals = MessageStream<api.LeaseKeepAliveRequest, Renewal>;

const RETRY_MS = 100;
/** The timeout of the first renewal, if the client has no `dialTimeoutMs`. */
const FIRST_ANSWER_MS = 5_000;
/** The timeout of a renewal is a third of the lease's remaining time, but at least this. */
const ATTEMPT_MS_MIN = 400;

/** Renews a lease once. Rejects with `StatusError`; a TTL of 0 says that the lease is gone. */
export async function keepAliveOnce(client: Client, id: bigint): Promise<Renewal> {
  const stream = await client.stream(lease.keepAlive);
  try {
    stream.send({ ID: id });
    return await answerOn(stream);
  } finally {
    stream.end();
    stream.cancel();
  }
}

export interface KeepAliveOptions {
  readonly signal?: AbortSignal | undefined;
  /**
   * The lease is known to live until this time. By default, the first renewal must succeed within
   * `firstAnswerMs`.
   */
  readonly expiry?: Deadline;
  /** How many times the lease is renewed in each TTL; 3 by default. */
  readonly renewalsPerTtl?: number | undefined;
  /** Called after the first successful renewal on each new stream. */
  readonly onStream?: () => void;
}

/**
 * Keeps renewing a lease, and moves to another member when one fails or is slow. Yields each answer
 * with the time until which the lease is sure to live: its TTL, counted from when the request was
 * sent. Ends when that time passes without a renewal, when the lease is gone, when the client is
 * closed, or when the signal aborts.
 */
export async function* keepAlive(
  client: Client,
  id: bigint,
  options: KeepAliveOptions = {},
): AsyncGenerator<Renewal & { readonly expiry: Deadline }, void> {
  const { signal, renewalsPerTtl = 3 } = options;
  let expiry = options.expiry ?? Deadline.in(firstAnswerMs(client));
  const goesOn = (): boolean => !expiry.expired && signal?.aborted !== true && !client.isClosed;
  while (goesOn()) {
    const attempt = new AbortController();
    let hasRenewed = false;
    let stream: Renewals | undefined;
    try {
      const context = { requireLeader: true, signal: attempt.signal };
      stream = await within(client.stream(lease.keepAlive, context), { deadline: expiry, signal });
      let next = answerOn(stream);
      do {
        const sentAt = performance.now();
        const leftMs = expiry.remainingMs!;
        const deadline = Deadline.in(Math.min(leftMs, Math.max(leftMs / 3, ATTEMPT_MS_MIN)));
        stream.send({ ID: id });
        const answer = await within(next, { deadline, signal });
        if (answer.TTL <= 0) return;
        const [ttlMs, tookMs] = [answer.TTL * 1_000, performance.now() - sentAt];
        expiry = Deadline.in(ttlMs - tookMs);
        if (!hasRenewed) options.onStream?.();
        hasRenewed = true;
        yield { ...answer, expiry };
        // If the stream breaks during the pause, the lease is renewed elsewhere at once.
        next = answerOn(stream);
        const pause = sleep(ttlMs / renewalsPerTtl - tookMs, attempt.signal);
        await within(Promise.race([pause, next]), { signal });
      } while (goesOn());
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      if (goesOn()) stream?.report(error);
      await sleep(hasRenewed ? 0 : Math.min(RETRY_MS, expiry.remainingMs!), signal);
    } finally {
      attempt.abort();
    }
  }
}

/**
 * The time for the first renewal: the dial timeout plus one second, or `FIRST_ANSWER_MS` if the
 * client has no dial timeout.
 */
function firstAnswerMs({ dialTimeoutMs }: Client): number {
  return dialTimeoutMs === 0 ? FIRST_ANSWER_MS : Math.max(0, dialTimeoutMs) + 1_000;
}

async function answerOn(stream: Renewals): Promise<Renewal> {
  const answer = await stream.next();
  if (answer === undefined) throw new StatusError(CODE.unknown, "EOF");
  return answer;
}
