import { bytesToText } from "../../common/base/index.ts";
import { CODE } from "../../wire/proto/index.ts";
import { Mutex, SessionExpired, waitWhile } from "../recipes/index.ts";
import { ClosedError, LeaseLostError, LockLostError } from "./api/errors.ts";
import type { Bytes, CallOptions } from "./api/keys.ts";
import type { Leadership, LeaseOptions, Session } from "./api/leases.ts";
import type { Comparison } from "./api/txn.ts";
import { bytesOf, checkElectionOptions, checkOptions, ttlOf } from "./arguments.ts";
import type { Core } from "./core.ts";
import { KeptLease, REVOKE_MS } from "./lease.ts";
import { compare, op } from "./operations.ts";
import { beginLockEntry } from "./lock-entries.ts";
import { allOf, TxnBuilder } from "./txn.ts";
import { RELEASED, withLockOf } from "./with-lock.ts";

interface LockRequest {
  readonly name: Bytes;
  readonly value: Bytes;
  readonly waits: boolean;
  /** Without a session, the lock gets a lease of its own. */
  readonly session?: KeptLease;
}

/**
 * Takes a lock, or the lead of an election. Undefined if another client holds it and `waits` is
 * false.
 */
export async function acquire(
  core: Core,
  request: LockRequest,
  options: LeaseOptions,
): Promise<Leadership | undefined> {
  checkOptions(options, "ttl");
  const ttl = ttlOf(options);
  const timeoutMs = options.timeoutMs ?? (request.waits ? Infinity : undefined);
  const { signal, close } = core.lifetime(options.signal);
  const taking = take(core, request, { ttl, signal });
  try {
    return await core.wait(taking, { signal, timeoutMs });
  } catch (error) {
    // The lock may be acquired just as the caller gives up. It is then released again.
    taking.then((lock) => lock?.release()).catch(() => {});
    throw error;
  } finally {
    await close();
  }
}

/**
 * Joins the queue of the lock and, if `waits` is set, waits for it. If the lease is lost meanwhile,
 * as in a long outage, it starts over with a new lease; with a `session` it rejects instead.
 */
async function take(
  core: Core,
  request: LockRequest,
  { ttl, signal }: { ttl: number; signal: AbortSignal },
): Promise<HeldLock | undefined> {
  const { session, waits } = request;
  const [name, value] = [bytesOf(request.name, "the name"), bytesOf(request.value, "the value")];
  for (;;) {
    const lease = session ?? (await KeptLease.grant(core, { ttl, signal, timeoutMs: Infinity }));
    const entry = session && beginLockEntry(session.session);
    const mutex = new Mutex(lease.session, name, { value, suffix: entry?.suffix ?? "" });
    // If the key cannot be deleted, only the end of its lease lets the next holder in.
    const leave = (): Promise<void> => {
      entry?.end();
      return session ? mutex.unlock().catch(() => lease.session.close()) : lease.revoke();
    };
    try {
      const revision = await mutex.lock(signal, { waits });
      if (!lease.isAlive) throw new SessionExpired();
      if (revision > 0) return new HeldLock({ core, lease, mutex, leave });
      await leave();
      return undefined;
    } catch (error) {
      const failure = core.failure(error, signal);
      await leave();
      if (session || !(failure instanceof LeaseLostError)) throw failure;
    }
  }
}

export function sessionOf(core: Core, session: KeptLease): Session {
  const campaign = async (
    name: Bytes,
    value: Bytes,
    options: CallOptions = {},
  ): Promise<Leadership> => (await acquire(core, { name, value, waits: true, session }, options))!;
  const lock: Session["lock"] = (name, options) => campaign(name, "", options);
  return Object.assign(session, {
    campaign,
    lock,
    withLock: withLockOf(lock),
    tryLock: (name: Bytes, options: CallOptions = {}) =>
      acquire(core, { name, value: "", waits: false, session }, options),
  });
}

interface Parts {
  readonly core: Core;
  readonly lease: KeptLease;
  readonly mutex: Mutex;
  leave(): Promise<void>;
}

class HeldLock implements Leadership {
  readonly token: number;
  readonly held: Comparison;
  readonly #parts: Parts;
  readonly #ending = new AbortController();
  #left: Promise<void> | undefined;
  /** The revision of the last value that the cluster has acknowledged. */
  #proclaimedAt = 0;

  constructor(parts: Parts) {
    const { core, lease, mutex } = parts;
    this.#parts = parts;
    this.token = mutex.createRevision;
    // A restore can bring back the key of a former holder, so `held` also checks that the queue has
    // no older key than this one.
    this.held = allOf(
      compare.createRevision(mutex.key, "=", this.token),
      compare.createRevision({ prefix: mutex.queue }, ">", this.token - 1),
    );
    lease.signal.addEventListener("abort", this.#lose);
    waitWhile(core.rpc, mutex.key, () => this.#isIntact(), this.signal).then(
      this.#lose,
      this.#lose,
    );
  }

  get isHeld(): boolean {
    return !this.signal.aborted && this.#parts.lease.isAlive;
  }

  get signal(): AbortSignal {
    return this.#ending.signal;
  }

  async proclaim(value: Bytes, options: CallOptions = {}): Promise<void> {
    checkElectionOptions(options);
    const { signal, timeoutMs } = options;
    const { core, lease, mutex } = this.#parts;
    const txn = new TxnBuilder(core).if(this.held).do(op.put(mutex.key, value, { lease }));
    const { succeeded, revision } = await txn.commit({ signal, timeoutMs });
    if (!succeeded) throw this.#lost();
    this.#proclaimedAt = revision;
  }

  release(): Promise<void> {
    const left = this.#end(new ClosedError(RELEASED, CODE.canceled));
    return this.#parts.core.wait(left, { timeoutMs: REVOKE_MS }).catch(() => {});
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  readonly #lose = (): void => {
    if (this.signal.aborted) return;
    const { reason } = this.#parts.lease.signal;
    void this.#end(reason instanceof ClosedError ? reason : this.#lost());
  };

  #end(reason: Error): Promise<void> {
    this.#parts.lease.signal.removeEventListener("abort", this.#lose);
    this.#ending.abort(reason);
    return (this.#left ??= this.#parts.leave());
  }

  #lost(): LockLostError {
    return new LockLostError(
      `the lock ${bytesToText(this.#parts.mutex.key)} is lost`,
      CODE.aborted,
    );
  }

  /**
   * Whether the key is still the first in the queue, and has the last proclaimed value; rejects if
   * the key is gone. A restore from a backup can change any of these.
   */
  async #isIntact(): Promise<boolean> {
    const proclaimedAt = this.#proclaimedAt;
    const { own, ahead } = await this.#parts.mutex.place(this.signal);
    return ahead === undefined && own.modRevision >= proclaimedAt;
  }
}
