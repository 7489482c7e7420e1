import type {
  Bytes,
  CallOptions,
  DeleteOptions,
  DeleteResult,
  Entry,
  KeepLease,
  Keys,
  PutOptions,
  PutResult,
  RangeOptions,
} from "./keys.ts";

/** A transaction: all of one branch is applied, in one revision. Each method returns a new builder. */
export interface Txn<Success extends unknown[] = [], Failure extends unknown[] = []> {
  /** Adds conditions. Without any, the transaction succeeds. */
  if(...comparisons: Comparison[]): Txn<Success, Failure>;
  /** Adds operations that run if all conditions hold. */
  do<R extends unknown[]>(
    ...operations: { [I in keyof R]: Operation<R[I]> }
  ): Txn<[...Success, ...R], Failure>;
  /** Adds operations that run otherwise. */
  else<R extends unknown[]>(
    ...operations: { [I in keyof R]: Operation<R[I]> }
  ): Txn<Success, [...Failure, ...R]>;
  commit(options?: CallOptions): Promise<TxnResult<Success, Failure>>;
  /** Never set at run time. `op.txn` infers from it, also in another copy of the library. */
  readonly types?: [Success, Failure];
}

/** `results` has one item for each operation of the branch that ran. */
export type TxnResult<Success, Failure> =
  | { readonly succeeded: true; readonly revision: number; readonly results: Success }
  | { readonly succeeded: false; readonly revision: number; readonly results: Failure };

/** A condition of a transaction. `compare` makes them. */
export interface Comparison {
  readonly kind: "comparison";
}

/** A step of a transaction. `op` makes them. */
export interface Operation<Result> {
  readonly kind: "operation";
  /** Never set at run time. It only tells TypeScript the type of the result. */
  readonly result?: [Result];
}

export type Relation = "=" | "!=" | "<" | ">";

/**
 * A condition on several keys holds if it holds for each. For a missing key, the version, the
 * revisions and the lease are 0.
 */
export interface Comparisons {
  exists(keys: Keys): Comparison;
  missing(keys: Keys): Comparison;
  /** Never holds for a missing key. */
  value(keys: Keys, relation: Relation, value: Bytes): Comparison;
  version(keys: Keys, relation: Relation, version: number): Comparison;
  createRevision(keys: Keys, relation: Relation, revision: number): Comparison;
  modRevision(keys: Keys, relation: Relation, revision: number): Comparison;
  lease(keys: Keys, relation: Relation, id: bigint): Comparison;
}

/** The calls of the client as steps of a transaction. */
export interface Operations {
  get(key: Bytes): Operation<Entry | undefined>;
  /** All entries at once, without pages. */
  range(
    keys: Keys,
    options?: Pick<RangeOptions, "limit" | "keysOnly" | "descending">,
  ): Operation<Entry[]>;
  count(keys: Keys): Operation<number>;
  put(
    key: Bytes,
    value: Bytes,
    options?: Pick<PutOptions, "lease" | "previous"> & KeepLease,
  ): Operation<PutResult>;
  delete(keys: Keys, options?: Pick<DeleteOptions, "previous">): Operation<DeleteResult>;
  /** A nested transaction. Its keys are in the namespace of the outer one. */
  txn<S extends unknown[], F extends unknown[]>(
    txn: NoInfer<Txn<S, F>> & Pick<Txn<S, F>, "types">,
  ): Operation<TxnResult<S, F>>;
}
