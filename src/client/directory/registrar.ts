import { isDeepStrictEqual } from "node:util";
import { sleep } from "../../common/timers/index.ts";
import type { api, Init } from "../../wire/proto/index.ts";
import {
  type CallContext,
  canceled,
  type Client,
  Deadline,
  errorNameOf,
  kv,
  StatusError,
  within,
} from "../core/index.ts";
import { keepAliveOnce, StandingLease } from "../recipes/index.ts";
import { type Offer, offerProblem } from "./instance.ts";
import { LastingFailures } from "./lasting.ts";
import { isPassing, type Named, storeTxn } from "./layout.ts";
import {
  hasRival,
  isStored,
  type Standing,
  standingsOf,
  standingsTxn,
  withdrawals,
} from "./standing.ts";

/** Instances of one transaction. Each takes three of the 128 operations that members permit. */
const BATCH_SIZE = 40;
/** So often one batch is compared with the cluster, and refused writes are tried again. */
const AUDIT_MS = 5_000;
const RETRY_MS = 250;
/** Time for one call. A write that went to a failed leader would otherwise take many seconds. */
const CALL_MS = 2_000;
const RIVAL = "another owner has registered this instance, so this one stands by";

export interface RegistrarOptions {
  /** The instances leave this long after the last renewal. The lease is renewed thrice in a TTL. */
  readonly ttlSeconds: number;
  /** Gets a failure that lasts once. The registrar goes on trying. */
  readonly onError: (error: Error) => void;
}

/** An instance that the registrar answers for. */
interface Charge extends Named {
  /** Undefined for an instance that is to be removed. */
  readonly offer: Offer | undefined;
  /** False until the offer has been stored on the present lease. Until then it displaces rivals. */
  isSettled: boolean;
  /** What was last reported about this instance. */
  problem?: string | undefined;
}

/**
 * Keeps the instances of one owner in the directory, on one lease.
 *
 * The registrar reads before it writes, and writes only what differs. It needs no watch: an
 * operator's drain moves the record itself, and a slow audit finds keys that were deleted or
 * restored. The last owner to store a change holds an instance. An earlier owner stands by until
 * the record is gone, so two owners never fight.
 */
export class Registrar {
  readonly #client: Client;
  readonly #onError: (error: Error) => void;
  readonly #lease: StandingLease;
  /** Short enough to keep a borrowed lease alive: see `#makeDo`. */
  readonly #fullRetryMs: number;
  /** By `idOf`. The audit takes them from the front, and puts them at the end. */
  readonly #charges = new Map<string, Charge>();
  /** Those to compare with the cluster in the next round. */
  readonly #due = new Set<string>();
  /** Those that may be on the lease. A refused removal of one of them is tried again. */
  readonly #written = new Set<string>();
  readonly #closing = new AbortController();
  readonly #running: Promise<void>;
  #pause = new AbortController();
  #flushes: PromiseWithResolvers<void>[] = [];
  readonly #failures = new LastingFailures();

  constructor(client: Client, { ttlSeconds, onError }: RegistrarOptions) {
    this.#client = client;
    this.#onError = onError;
    this.#fullRetryMs = Math.min((ttlSeconds * 1_000) / 3, CALL_MS);
    this.#lease = new StandingLease(client, {
      ttlSeconds,
      onEnd: () => this.#pause.abort(),
      // Only a broken stream is a sure sign of a restore from a backup.
      onStream: () => this.#review(this.#charges.keys()),
    });
    this.#running = this.#run();
  }

  /** Whether all that was set is stored, and the lease is sure to live. */
  get isRegistered(): boolean {
    return this.#charges.size === 0 || (this.#lease.isAlive && this.#isSettled);
  }

  /**
   * Adds or changes an instance, and stores it soon. Each new reason is a write, so pass a check's
   * output through `StoredReason`. Throws TypeError with the `offerProblem`.
   */
  set(offer: Offer): void {
    const problem = offerProblem(offer);
    if (problem !== undefined) throw new TypeError(problem);
    const old = this.#charges.get(idOf(offer));
    if (isDeepStrictEqual(old?.offer, offer)) return;
    const copy = structuredClone(offer);
    if (!old || !isDeepStrictEqual({ ...old.offer, reason: "" }, { ...offer, reason: "" }))
      return this.#change(offer, copy);
    // A new reason alone does not take the instance back from another owner.
    this.#charges.set(idOf(offer), { ...old, offer: copy });
    this.#review([idOf(offer)]);
  }

  /** Withdraws an instance soon, unless another owner has taken it over. */
  remove(service: string, address: string): void {
    const named = { service, address };
    if (this.#charges.has(idOf(named))) this.#change(named, undefined);
  }

  /**
   * Resolves when all changes are stored, and waits through outages for that. Rejects with
   * `StatusError` when the cluster refuses one, or at `close`.
   */
  async flush(): Promise<void> {
    if (this.#closing.signal.aborted) throw canceled();
    if (this.#isSettled) return;
    const flush = Promise.withResolvers<void>();
    this.#flushes.push(flush);
    await flush.promise;
  }

  /**
   * With `withdraw` the instances leave at once, or with the lease if the cluster is away. Without
   * it they stay for at least two thirds of the TTL, in which the next owner can take them over.
   */
  async close({ withdraw }: { readonly withdraw: boolean }): Promise<void> {
    this.#closing.abort();
    this.#pause.abort();
    await this.#running;
    if (withdraw) await this.#lease.revoke({ deadline: Deadline.in(CALL_MS) }).catch(() => {});
  }

  get #isSettled(): boolean {
    return Array.from(this.#charges.values()).every(({ isSettled }) => isSettled);
  }

  #change({ service, address }: Named, offer: Offer | undefined): void {
    const charge = { service, address, offer, isSettled: false };
    this.#charges.set(idOf(charge), charge);
    this.#review([idOf(charge)]);
  }

  #review(ids: Iterable<string>): void {
    for (const id of ids) this.#due.add(id);
    this.#pause.abort();
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    let auditAt = Deadline.in(AUDIT_MS);
    while (!signal.aborted && !this.#client.isClosed) {
      this.#pause = new AbortController();
      if (auditAt.expired) {
        auditAt = Deadline.in(AUDIT_MS);
        this.#planAudit();
      }
      try {
        await this.#round();
        this.#failures.end();
        if (this.#flushes.length > 0 && this.#isSettled)
          for (const flush of this.#flushes.splice(0)) flush.resolve();
        await sleep(auditAt.remainingMs!, this.#pause.signal);
      } catch (error) {
        if (!(error instanceof StatusError)) throw error;
        if (error.is("leaseNotFound")) this.#lease.release();
        else if (!signal.aborted) this.#fail(error);
        // A full database may last for hours, but a change must not wait.
        if (isFull(error)) await sleep(this.#fullRetryMs, this.#pause.signal);
        else await sleep(isFleeting(error) ? RETRY_MS : CALL_MS, signal);
      }
    }
    this.#closing.abort();
    this.#lease.release();
    for (const flush of this.#flushes.splice(0)) flush.reject(canceled());
  }

  #planAudit(): void {
    for (const [id, { isSettled }] of this.#charges) if (!isSettled) this.#due.add(id);
    for (const [id, charge] of Array.from(this.#charges).slice(0, BATCH_SIZE)) {
      this.#charges.delete(id);
      this.#charges.set(id, charge);
      this.#due.add(id);
    }
  }

  /** A full database fails the round only at its end, because each batch has deletes to make. */
  async #round(): Promise<void> {
    if (this.#charges.size === 0) return;
    let full = this.#lease.isRenewed ? undefined : await noteFull(this.#obtainLease());
    const due = Array.from(this.#due);
    for (let at = 0; at < due.length; at += BATCH_SIZE) {
      const ids = due.slice(at, at + BATCH_SIZE);
      const batch = ids.flatMap((id) => this.#charges.get(id) ?? []);
      for (const id of ids) this.#due.delete(id);
      try {
        full = (await noteFull(this.#reconcileApart(batch))) ?? full;
      } catch (error) {
        for (const id of ids) this.#due.add(id);
        throw error;
      }
    }
    if (full !== undefined) throw full;
  }

  #obtainLease(): Promise<void> {
    return this.#lease.obtain(this.#context(), () => {
      for (const [id, charge] of this.#charges) {
        charge.isSettled = false;
        this.#due.add(id);
      }
    });
  }

  /** Halves a refused batch, so that a forbidden instance or a lower limit stops no other. */
  async #reconcileApart(batch: readonly Charge[]): Promise<void> {
    try {
      await this.#reconcile(batch);
    } catch (error) {
      if (!(error instanceof StatusError) || isFleeting(error) || isFull(error)) throw error;
      if (batch.length > 1) {
        const half = batch.length >>> 1;
        await this.#reconcileApart(batch.slice(0, half));
        return this.#reconcileApart(batch.slice(half));
      }
      const charge = batch[0]!;
      if (this.#charges.get(idOf(charge)) !== charge) return;
      if (!charge.offer && !this.#written.has(idOf(charge))) return this.#settle(charge);
      this.#report(charge, error);
      for (const flush of this.#flushes.splice(0)) flush.reject(error);
    }
  }

  async #reconcile(batch: readonly Charge[]): Promise<void> {
    if (batch.length === 0) return;
    const lease = this.#lease.id;
    const found = standingsOf(await this.#call(standingsTxn(batch)));
    const removals = batch.flatMap(({ offer }, at) =>
      offer ? [] : withdrawals(found[at]!, lease),
    );
    await this.#write(removals);
    const unstored = new Map<Charge, Standing>();
    for (const [at, charge] of batch.entries()) {
      const [{ offer }, standing] = [charge, found[at]!];
      if (offer === undefined || isStored(offer, standing, lease)) this.#settle(charge);
      else if (charge.isSettled && hasRival(standing, lease))
        this.#report(charge, new Error(RIVAL));
      else unstored.set(charge, standing);
    }
    for (const charge of unstored.keys()) {
      charge.isSettled = false;
      this.#written.add(idOf(charge));
    }
    try {
      if (lease === undefined) return await this.#makeDo(unstored);
      await this.#write(Array.from(unstored.keys(), ({ offer }) => storeTxn(offer!, lease)));
    } catch (error) {
      if (isFull(error)) await this.#makeDo(unstored);
      throw error;
    }
    for (const charge of unstored.keys()) this.#settle(charge);
  }

  /**
   * A full database refuses grants and puts, but deletes and renews. So a failing instance leaves
   * without a trace, and a passing one stays on the lease of the owner before this one.
   */
  async #makeDo(unstored: ReadonlyMap<Charge, Standing>): Promise<void> {
    const success: Init<api.RequestOp>[] = [];
    const borrowed = new Set<bigint>();
    for (const [charge, standing] of unstored) {
      this.#due.add(idOf(charge));
      const { up } = standing;
      if (up === undefined) continue;
      if (!isPassing(charge.offer!)) success.push({ requestDeleteRange: { key: up.key } });
      else if (hasRival(standing, this.#lease.id)) borrowed.add(up.lease);
    }
    if (success.length > 0) await this.#call({ success });
    for (const id of borrowed) await within(keepAliveOnce(this.#client, id), this.#context());
  }

  #settle(charge: Charge): void {
    [charge.isSettled, charge.problem] = [true, undefined];
    const id = idOf(charge);
    if (charge.offer !== undefined || this.#charges.get(id) !== charge) return;
    this.#charges.delete(id);
    this.#written.delete(id);
  }

  #report(charge: Charge, cause: Error): void {
    if (charge.problem === cause.message) return;
    charge.problem = cause.message;
    this.#onError(new Error(`${charge.service} at ${charge.address}: ${cause.message}`, { cause }));
  }

  #fail(error: StatusError): void {
    if (this.#failures.isNews(error)) this.#onError(error);
    if (!isFleeting(error)) for (const flush of this.#flushes.splice(0)) flush.reject(error);
  }

  async #write(txns: readonly Init<api.TxnRequest>[]): Promise<void> {
    if (txns.length > 0) await this.#call({ success: txns.map((requestTxn) => ({ requestTxn })) });
  }

  #call(txn: Init<api.TxnRequest>): Promise<api.TxnResponse> {
    return this.#client.call(kv.txn, txn, this.#context());
  }

  #context(): CallContext {
    return { signal: this.#closing.signal, deadline: Deadline.in(CALL_MS), requireLeader: true };
  }
}

const idOf = ({ service, address }: Named): string => `${service}/${address}`;

const isFull = (error: unknown): error is StatusError =>
  error instanceof StatusError && errorNameOf(error) === "noSpace";

/** Whether the same call may succeed in a moment. */
const isFleeting = (error: StatusError): boolean =>
  error.isOutage || error.is("leaseNotFound") || error.is("tooManyRequests");

/** Resolves to the error of a full database, where the work would reject with it. */
function noteFull(work: Promise<void>): Promise<StatusError | undefined> {
  return work.then(
    () => undefined,
    (error: unknown) => (isFull(error) ? error : Promise.reject(error)),
  );
}
