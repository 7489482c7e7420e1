import { api, type Init } from "../proto/index.ts";
import type { Keys } from "./api/keys.ts";
import type { Comparisons, Operations, Relation, Txn } from "./api/txn.ts";
import { bytesOf, checkNames, putRequest, rangeOf, wholeNumber } from "./arguments.ts";
import { deleteResult, entryOf, firstEntry, putResult } from "./entry.ts";
import type { Condition, Step, TxnBuilder } from "./txn.ts";

const { EQUAL, NOT_EQUAL, LESS, GREATER } = api.COMPARE_RESULT;
const { VALUE, VERSION, CREATE, MOD, LEASE } = api.COMPARE_TARGET;
const RELATIONS = new Map<Relation, number>([
  ["=", EQUAL],
  ["!=", NOT_EQUAL],
  ["<", LESS],
  [">", GREATER],
]);

function condition(keys: Keys, relation: Relation, operand: Init<api.Compare>): Condition {
  const result = RELATIONS.get(relation);
  if (result === undefined)
    throw new TypeError(`the relation must be =, !=, < or >, not ${relation}`);
  return { kind: "comparison", request: { ...rangeOf(keys), result, ...operand } };
}

/** Makes the conditions of transactions: `compare.value("a", "=", "1")`. */
export const compare: Comparisons = {
  exists: (keys) => compare.createRevision(keys, ">", 0),
  missing: (keys) => compare.createRevision(keys, "=", 0),
  value: (keys, relation, value) =>
    condition(keys, relation, { target: VALUE, value: bytesOf(value, "the value") }),
  version: (keys, relation, n) =>
    condition(keys, relation, { target: VERSION, version: wholeNumber(n, "the version") }),
  createRevision: (keys, relation, n) =>
    condition(keys, relation, { target: CREATE, createRevision: wholeNumber(n, "the revision") }),
  modRevision: (keys, relation, n) =>
    condition(keys, relation, { target: MOD, modRevision: wholeNumber(n, "the revision") }),
  lease: (keys, relation, id) => condition(keys, relation, { target: LEASE, lease: BigInt(id) }),
};

function step<Result>(request: Init<api.RequestOp>, read: Step<Result>["read"]): Step<Result> {
  return { kind: "operation", request, read };
}

function reading<Result>(
  requestRange: Init<api.RangeRequest>,
  read: (response: api.RangeResponse) => Result,
): Step<Result> {
  return step({ requestRange }, ({ responseRange }) => read(responseRange!));
}

/** Makes the operations of transactions: `op.put("a", "1")`. */
export const op: Operations = {
  get: (key) => reading({ key: bytesOf(key, "the key") }, firstEntry),
  range: (keys, { limit, keysOnly } = {}) =>
    reading(
      {
        ...rangeOf(keys),
        limit: limit === undefined ? 0 : wholeNumber(limit, "limit", 1),
        keysOnly,
      },
      ({ kvs }) => kvs.map(entryOf),
    ),
  count: (keys) => reading({ ...rangeOf(keys), countOnly: true }, ({ count }) => count),
  put: (key, value, options = {}) => {
    checkNames(options, ["lease", "previous"]);
    const requestPut = putRequest(key, value, options);
    return step({ requestPut }, ({ responsePut }, revision) => putResult(responsePut!, revision));
  },
  delete: (keys, { previous } = {}) =>
    step({ requestDeleteRange: { ...rangeOf(keys), prevKv: previous } }, (response, revision) =>
      deleteResult(response.responseDeleteRange!, revision),
    ),
  txn: <S extends unknown[], F extends unknown[]>(txn: Txn<S, F>) => {
    const nested = txn as TxnBuilder<S, F>;
    return step({ requestTxn: nested.request }, ({ responseTxn }, revision) =>
      nested.resultOf(responseTxn!, revision),
    );
  },
};
