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
  let stream: RenewalStream | undefined;
  try {
    for (;;) {
      const renewed = await renewAnywhere(client, id, stream, { deadline: expiry, signal });
      if (renewed === undefined) return;
      const { answer, sentAt } = renewed;
      const isNewStream = renewed.stream !== stream;
      stream = renewed.stream;
      if (answer.TTL <= 0) return;
      const [ttlMs, tookMs] = [answer.TTL * 1_000, performance.now() - sentAt];
      expiry = Deadline.in(ttlMs - tookMs);
      if (isNewStream) options.onStream?.();
      yield { ...answer, expiry };
      await stream.pause(ttlMs / renewalsPerTtl - tookMs, signal);
    }
  } finally {
    stream?.close();
  }
}

/**
 * Renews a lease on `usual`, and on one further stream after each failure or timeout. A late answer
 * still counts, since all members may be equally slow. Only the stream that has answered stays
 * open. Resolves with undefined if none has answered within `limit`, or the client is closed.
 */
async function renewAnywhere(
  client: Client,
  id: bigint,
  usual: RenewalStream | undefined,
  limit: { readonly deadline: Deadline; readonly signal: AbortSignal | undefined },
): Promise<Renewed | undefined> {
  const { deadline, signal } = limit;
  const goesOn = (): boolean => !deadline.expired && signal?.aborted !== true && !client.isClosed;
  const asked = new Set<RenewalStream>();
  const first = Promise.withResolvers<Renewed>();
  try {
    for (let known = usual; goesOn(); known = undefined) {
      const stream = known ?? new RenewalStream(client);
      asked.add(stream);
      const own = stream.renew(id);
      own.then(first.resolve, () => {
        asked.delete(stream);
        stream.close();
      });
      try {
        await within(Promise.race([first.promise, stream.opened]), limit);
        const leftMs = deadline.remainingMs!;
        const attemptMs = Math.min(leftMs, Math.max(leftMs / 3, ATTEMPT_MS_MIN));
        const attempt = { deadline: Deadline.in(attemptMs), signal };
        const renewed = await within(Promise.race([first.promise, own]), attempt);
        asked.delete(renewed.stream);
        return renewed;
      } catch (error) {
        if (!(error instanceof StatusError)) throw error;
        if (goesOn()) stream.report(error);
        await sleep(known ? 0 : Math.min(RETRY_MS, deadline.remainingMs!), signal);
      }
    }
    return undefined;
  } finally {
    for (const stream of asked) stream.close();
  }
}

interface Renewed {
  readonly stream: RenewalStream;
  readonly answer: Renewal;
  /** By `performance.now()`. */
  readonly sentAt: number;
}

/** A stream to one member, with one renewal at a time. */
class RenewalStream {
  readonly opened: Promise<Renewals>;
  readonly #closing = new AbortController();
  #open: Renewals | undefined;
  /** The read that a pause has begun. It rejects as soon as the stream breaks. */
  #next: Promise<Renewal> | undefined;

  constructor(client: Client) {
    const context = { requireLeader: true, signal: this.#closing.signal };
    this.opened = client.stream(lease.keepAlive, context).then((open) => (this.#open = open));
  }

  /** Rejects with `StatusError`. */
  async renew(id: bigint): Promise<Renewed> {
    const open = await this.opened;
    const sentAt = performance.now();
    open.send({ ID: id });
    const answer = await (this.#next ?? answerOn(open));
    // Such an answer does not show that the lease still lives, but that of a later renewal may.
    if (answer.TTL > 0 && performance.now() - sentAt >= answer.TTL * 1_000)
      throw new StatusError(CODE.deadlineExceeded, "the renewal took longer than the TTL");
    return { stream: this, answer, sentAt };
  }

  /** Ends early if the stream breaks, so that the lease is renewed elsewhere at once. */
  async pause(ms: number, signal: AbortSignal | undefined): Promise<void> {
    this.#next = answerOn(this.#open!);
    const end = Promise.race([sleep(ms, this.#closing.signal), this.#next]);
    // The next renewal meets the same failure, and reports it.
    await within(end, { signal }).catch(() => {});
  }

  report(error: StatusError): void {
    this.#open?.report(error);
  }

  close(): void {
    this.#closing.abort();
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
