import { equalBytes } from "../../common/base/index.ts";
import type { api, Init } from "../../wire/proto/index.ts";
import { kv } from "../core/index.ts";
import type { CallOptions } from "./api/keys.ts";
import type { Comparison, Operation, Txn, TxnResult } from "./api/txn.ts";
import { checkOptions } from "./arguments.ts";
import type { Core } from "./core.ts";
import { LIBRARY, type Library } from "./library.ts";

const READ_ONLY_TXN = { ...kv.txn, retry: "repeatable" } as const;

// Conditions and steps belong to no client, so the transactions of other copies of the library take
// them as they are. Their fields, which hold etcd's messages, must stay within a major version.

/** The internal form of a `Comparison`. */
export interface Condition extends Comparison {
  /** The condition holds if all of these do. */
  readonly request: readonly Init<api.Compare>[];
}

export function allOf(...comparisons: Comparison[]): Condition {
  const request = (comparisons as Condition[]).flatMap((each) => each.request);
  return { kind: "comparison", request };
}

/** The internal form of an `Operation`. */
export interface Step<Result = unknown> extends Operation<Result> {
  readonly request: Init<api.RequestOp>;
  /** The namespace on which a nested transaction was begun. */
  readonly prefix?: Uint8Array;
  /**
   * Turns the operation's response into its result. `revision` is that of the whole transaction.
   */
  read(response: api.ResponseOp | undefined, revision: number): Result;
}

interface Parts {
  readonly compare: readonly Condition[];
  readonly success: readonly Step[];
  readonly failure: readonly Step[];
}

export class TxnBuilder<S extends unknown[] = [], F extends unknown[] = []> implements Txn<S, F> {
  readonly #core: Core;
  readonly #parts: Parts;

  constructor(core: Core, parts: Parts = { compare: [], success: [], failure: [] }) {
    this.#core = core;
    this.#parts = parts;
  }

  if(...comparisons: Comparison[]): Txn<S, F> {
    return this.#with("compare", comparisons);
  }

  do<R extends unknown[]>(
    ...operations: { [I in keyof R]: Operation<R[I]> }
  ): Txn<[...S, ...R], F> {
    return this.#with("success", operations);
  }

  else<R extends unknown[]>(
    ...operations: { [I in keyof R]: Operation<R[I]> }
  ): Txn<S, [...F, ...R]> {
    return this.#with("failure", operations);
  }

  async commit(options: CallOptions = {}): Promise<TxnResult<S, F>> {
    checkOptions(options);
    const { request } = this;
    const response = await this.#core.call(
      isReadOnly(request) ? READ_ONLY_TXN : kv.txn,
      request,
      options,
    );
    return this.resultOf(response, response.header.revision);
  }

  get [LIBRARY](): Library {
    return this.#core.library;
  }

  get prefix(): Uint8Array {
    return this.#core.prefix;
  }

  get request(): Init<api.TxnRequest> {
    const { compare, success, failure } = this.#parts;
    return {
      compare: requestsOf(compare).flat(),
      success: requestsOf(success),
      failure: requestsOf(failure),
    };
  }

  resultOf(
    { succeeded, responses }: api.Nested<api.TxnResponse>,
    revision: number,
  ): TxnResult<S, F> {
    const steps = succeeded ? this.#parts.success : this.#parts.failure;
    const results = steps.map((step, i) => step.read(responses[i], revision));
    return { succeeded, revision, results } as TxnResult<S, F>;
  }

  #with<A extends unknown[], B extends unknown[]>(
    part: keyof Parts,
    more: readonly (Comparison | Operation<unknown>)[],
  ): Txn<A, B> {
    const [kind, maker] = part === "compare" ? ["comparison", "compare"] : ["operation", "op"];
    if (more.some((each) => each?.kind !== kind || !("request" in each))) {
      throw new TypeError(`each ${kind} of a transaction must come from a function of "${maker}"`);
    }
    if ((more as Step[]).some(({ prefix }) => prefix?.length && !equalBytes(prefix, this.prefix)))
      throw new TypeError("a nested transaction cannot be of another namespace than the outer one");
    return new TxnBuilder(this.#core, { ...this.#parts, [part]: [...this.#parts[part], ...more] });
  }
}

const requestsOf = <T>(parts: readonly { request: T }[]): T[] =>
  parts.map(({ request }) => request);

function isReadOnly({ success = [], failure = [] }: Init<api.TxnRequest>): boolean {
  return [...success, ...failure].every(({ requestRange, requestTxn }) =>
    requestTxn === undefined ? requestRange !== undefined : isReadOnly(requestTxn),
  );
}
