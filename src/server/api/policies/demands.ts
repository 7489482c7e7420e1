import {
  bytesToKey,
  compareBytes,
  deeper,
  EMPTY_BYTES,
  isProgressRecord,
  keyAfter,
  SliceBudget,
  type Slices,
  sortInSlices,
} from "../../../common/base/index.ts";
import { isPolicyKey } from "../../../wire/policy/index.ts";
import {
  type ErrorName,
  isOpenEnd,
  type KeyRange,
  prefixRange,
  type PutRequest,
  type RequestOp,
} from "../../../wire/proto/index.ts";
import type { Store } from "../../../storage/mvcc/index.ts";
import type { Rights } from "../../../state/auth/index.ts";
import type { Amount } from "./meter.ts";
import type { EnforcedPolicy, PolicySet } from "./policy-set.ts";

/** The keys and bytes that a request would create in one prefix, and the keys it would delete. */
export interface Demand extends Amount {
  deleted: number;
  /** The created keys less the deleted ones, in the branch where that is the most. */
  growth: number;
  /** Whether a put keeps a stored value, so that `bytes` depends on the writes before it. */
  keepsValue: boolean;
  /** Set if the member has made the request from its own history. */
  isRollback?: true;
}

type Range = Required<KeyRange>;

export type Demands = Map<EnforcedPolicy, Demand>;

/** Nanoseconds for finding the policies of an operation, and for its work on one of them. */
const OPERATION_COST = 1000;
const POLICY_COST = 2000;

/**
 * Finds what a request asks of each policy. An operation that the caller may not make asks nothing,
 * because a refusal would tell a stranger about the prefix. Writing or deleting one policy's key
 * asks nothing either, so that no policy can prevent its own change.
 */
export class DemandFinder {
  /** The puts that policies cover, and those of policies' keys, in all branches. */
  readonly puts: PutRequest[] = [];
  /** Set if an operation that concerns a policy was left out, because the caller may not make it. */
  denial: ErrorName | undefined;
  readonly #policies: PolicySet;
  readonly #store: Store;
  readonly #rights: Pick<Rights, "refusalToWrite">;
  readonly #budget = new SliceBudget();
  /** The deletes that count in one branch of the outermost txn, at all depths. */
  readonly #deletes: Range[] = [];

  constructor(policies: PolicySet, store: Store, rights: Pick<Rights, "refusalToWrite">) {
    this.#policies = policies;
    this.#store = store;
    this.#rights = rights;
  }

  *of(request: RequestOp & { readonly isRollback?: boolean }): Slices<Demands> {
    if (request.kind !== "txn") return yield* this.#ofAll([request]);
    const demands: Demands = new Map();
    const success = yield* this.#ofBranch(request.txn.success);
    addHigher(demands, success, yield* this.#ofBranch(request.txn.failure));
    if (request.isRollback) for (const demand of demands.values()) demand.isRollback = true;
    return demands;
  }

  *#ofBranch(operations: readonly RequestOp[]): Slices<Demands> {
    this.#deletes.length = 0;
    const demands = yield* this.#ofAll(operations);
    if (this.#deletes.length > 1) yield* this.#correctOverlaps(demands);
    return demands;
  }

  /** The demands of operations that all run. Of a txn's branches, each figure takes the higher. */
  *#ofAll(operations: readonly RequestOp[]): Slices<Demands> {
    const demands: Demands = new Map();
    for (const op of operations) {
      if (op.kind === "put") this.#addPut(demands, op.put);
      else if (op.kind === "delete") yield* this.#addDelete(demands, op.delete);
      else if (op.kind === "txn") {
        const success = yield* deeper(() => this.#ofAll(op.txn.success));
        const failure = yield* deeper(() => this.#ofAll(op.txn.failure));
        addHigher(demands, success, failure);
        this.#budget.spend((success.size + failure.size) * POLICY_COST);
      }
      this.#budget.spend(OPERATION_COST);
      if (this.#budget.isSpent()) yield;
    }
    return demands;
  }

  #addPut(demands: Demands, put: PutRequest): void {
    const covering = this.#policies.covering(put.key);
    const isPolicy = isPolicyKey(put.key);
    if (covering.length === 0 && !isPolicy) return;
    if (this.#isDenied(put.key)) return;
    this.puts.push(put);
    if (isPolicy) return;
    const { bytes, creates } = this.#store.sizeOfPut(put);
    for (const policy of covering) {
      const demand = demandOf(demands, policy);
      demand.bytes += bytes;
      demand.keys += Number(creates);
      demand.growth += Number(creates);
      demand.keepsValue ||= put.ignoreValue;
    }
    this.#budget.spend(covering.length * POLICY_COST);
  }

  *#addDelete(demands: Demands, range: Range): Slices<void> {
    const { key, rangeEnd } = range;
    if (rangeEnd.length === 0 && isPolicyKey(key)) return;
    if (this.#policies.overlapping(key, rangeEnd).length === 0) return;
    // With `maxDelete: 0`, a deployment in parts could otherwise never end.
    if (rangeEnd.length === 0 && isProgressRecord(bytesToKey(key))) return;
    if (this.#isDenied(key, rangeEnd)) return;
    this.#deletes.push(range);
    yield* this.#countDeleted(demands, range);
  }

  #isDenied(key: Uint8Array, rangeEnd?: Uint8Array): boolean {
    const denial = this.#rights.refusalToWrite(key, rangeEnd);
    this.denial ??= denial;
    return denial !== undefined;
  }

  *#countDeleted(demands: Demands, { key, rangeEnd }: Range): Slices<void> {
    for (const policy of this.#policies.overlapping(key, rangeEnd)) {
      const count = this.#store.count(...within(policy.prefix, key, rangeEnd));
      const demand = demandOf(demands, policy);
      demand.deleted += count;
      demand.growth -= count;
      this.#budget.spend(POLICY_COST);
      if (this.#budget.isSpent()) yield;
    }
  }

  /**
   * A key that several deletes name is deleted once, and makes room for one key. Deletes in
   * both branches of a nested txn count as overlapping too, which can only overstate `growth`.
   */
  *#correctOverlaps(demands: Demands): Slices<void> {
    const named: Demands = new Map();
    const distinct: Demands = new Map();
    const sorted = yield* sortInSlices(this.#deletes, (a, b) => compareBytes(a.key, b.key));
    /** Where the deletes so far end; undefined if one of them has no end. */
    let reached: Uint8Array | undefined = EMPTY_BYTES;
    for (const range of sorted) {
      yield* this.#countDeleted(named, range);
      const rangeEnd = range.rangeEnd.length === 0 ? keyAfter(range.key) : range.rangeEnd;
      if (reached === undefined || (!isOpenEnd(rangeEnd) && compareBytes(rangeEnd, reached) <= 0))
        continue;
      const key = compareBytes(range.key, reached) < 0 ? reached : range.key;
      yield* this.#countDeleted(distinct, { key, rangeEnd });
      reached = isOpenEnd(rangeEnd) ? undefined : rangeEnd;
    }
    for (const [policy, demand] of demands) {
      const { deleted } = demandOf(distinct, policy);
      const repeated = demandOf(named, policy).deleted - deleted;
      demand.deleted = Math.min(demand.deleted, deleted);
      demand.growth = Math.min(demand.growth + repeated, demand.keys);
    }
  }
}

const NOTHING: Readonly<Demand> = { keys: 0, bytes: 0, deleted: 0, growth: 0, keepsValue: false };

function demandOf(demands: Demands, policy: EnforcedPolicy): Demand {
  let demand = demands.get(policy);
  if (demand === undefined) demands.set(policy, (demand = { ...NOTHING }));
  return demand;
}

function addHigher(demands: Demands, success: Demands, failure: Demands): void {
  for (const policy of new Set([...success.keys(), ...failure.keys()])) {
    const [a, b] = [success.get(policy) ?? NOTHING, failure.get(policy) ?? NOTHING];
    const demand = demandOf(demands, policy);
    demand.keys += Math.max(a.keys, b.keys);
    demand.bytes += Math.max(a.bytes, b.bytes);
    demand.deleted += Math.max(a.deleted, b.deleted);
    demand.growth += Math.max(a.growth, b.growth);
    demand.keepsValue ||= a.keepsValue || b.keepsValue;
  }
}

/** The part of a request's range that has the prefix. The two must overlap. */
function within(
  prefix: Uint8Array,
  key: Uint8Array,
  rangeEnd: Uint8Array,
): [key: Uint8Array, rangeEnd: Uint8Array] {
  if (rangeEnd.length === 0) return [key, rangeEnd];
  const end = prefixRange(prefix).rangeEnd;
  const endsFirst = !isOpenEnd(end) && (isOpenEnd(rangeEnd) || compareBytes(end, rangeEnd) < 0);
  return [compareBytes(prefix, key) > 0 ? prefix : key, endsFirst ? end : rangeEnd];
}
