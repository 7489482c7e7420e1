import { CODE } from "../../wire/proto/index.ts";
import { Deadline, lease } from "../core/index.ts";
import { attemptMsFor, Session } from "../recipes/index.ts";
import { ClosedError, LeaseLostError } from "./api/errors.ts";
import type { CallOptions } from "./api/keys.ts";
import type { Lease, LeaseOptions } from "./api/leases.ts";
import { checkOptions, ttlOf } from "./arguments.ts";
import type { Core, Lifetime } from "./core.ts";

/**
 * How long a caller waits for a lease to be revoked, so that an unreachable cluster does not hold
 * up a program's exit.
 */
export const REVOKE_MS = 2_000;
const REVOKE_MS_MAX = 60_000;

export async function timeToLive(
  core: Core,
  ID: bigint,
  options: CallOptions = {},
): Promise<number | undefined> {
  checkOptions(options);
  const { TTL } = await core.call(lease.timeToLive, { ID }, options);
  return TTL < 0 ? undefined : TTL;
}

export class KeptLease implements Lease {
  readonly id: bigint;
  readonly ttl: number;
  readonly session: Session;
  readonly #core: Core;
  readonly #ending = new AbortController();
  readonly #life: Lifetime;

  private constructor(core: Core, session: Session) {
    this.id = session.leaseId;
    this.ttl = session.ttlSeconds;
    this.session = session;
    this.#core = core;
    const name = `the lease ${this.id.toString(16)}`;
    this.#life = core.lifetime(undefined, async () => {
      this.#ending.abort(new ClosedError(`${name} was revoked`, CODE.canceled));
      // Each election of a leader extends the lease, so revoking goes on in the background after
      // the caller has stopped waiting.
      const limits = { deadline: Deadline.in(REVOKE_MS_MAX), attemptMs: REVOKE_MS / 2 };
      await core.wait(session.revoke(limits), { timeoutMs: REVOKE_MS }).catch(() => {});
    });
    void session.done.then(() => {
      this.#ending.abort(new LeaseLostError(`${name} is lost`, CODE.notFound));
      // A new leader may have extended the lease. Revoking it frees its locks without that delay.
      return this.revoke();
    });
  }

  static async grant(core: Core, options: LeaseOptions): Promise<KeptLease> {
    checkOptions(options, "ttl");
    let session: Session | undefined;
    try {
      const ttl = ttlOf(options);
      session = await Session.open(core.rpc, ttl, {
        ...core.contextOf(options),
        attemptMs: attemptMsFor(ttl),
      });
      return new KeptLease(core, session);
    } catch (error) {
      session?.close();
      throw core.failure(error, options.signal);
    }
  }

  get isAlive(): boolean {
    return !this.signal.aborted && this.session.isAlive;
  }

  get signal(): AbortSignal {
    return this.#ending.signal;
  }

  timeToLive(options?: CallOptions): Promise<number | undefined> {
    return timeToLive(this.#core, this.id, options);
  }

  revoke(): Promise<void> {
    return this.#life.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.revoke();
  }
}
