/** Turns requests of a history into messages of the API, and replies back into answers. */
import { bytesToKey, keyToBytes } from "../../../../src/common/base/index.ts";
import {
  api,
  COMPARE_RESULT,
  decodeMessage,
  encodeMessage,
  type Init,
} from "../../../../src/wire/proto/index.ts";
import {
  type Answer,
  type Change,
  type Compare,
  type Pair,
  type Read,
  type Request,
  type Span,
  type Step,
  targetOf,
  TARGETS,
  type Write,
} from "../../../lib/history/index.ts";

/** The range end that stands for all keys from the first one on. */
export const END = "\uffff";

export interface Encoded {
  readonly path: string;
  readonly bytes: Uint8Array;
  readonly decode: (bytes: Uint8Array) => Answer;
}

/** All requests but `renew`, which is a stream. */
export function encode(request: Exclude<Request, { kind: "renew" }>): Encoded {
  switch (request.kind) {
    case "put":
      return {
        path: "/etcdserverpb.KV/Put",
        bytes: encodeMessage(api.PutRequest, putOf(request)),
        decode: (bytes) => {
          const answer = decodeMessage(api.PutResponse, bytes);
          const pairs = answer.prevKv === undefined ? [] : [pairOf(answer.prevKv)];
          return { revision: revisionOf(answer), ...(request.wantsPrevious && { pairs }) };
        },
      };
    case "delete":
      return {
        path: "/etcdserverpb.KV/DeleteRange",
        bytes: encodeMessage(api.DeleteRangeRequest, {
          ...spanOf(request),
          prevKv: request.wantsPrevious === true,
        }),
        decode: (bytes) => {
          const answer = decodeMessage(api.DeleteRangeResponse, bytes);
          const previous = request.wantsPrevious && { pairs: answer.prevKvs.map(pairOf) };
          return { revision: revisionOf(answer), deleted: answer.deleted, ...previous };
        },
      };
    case "range":
      return encodeRange(request);
    case "txn":
      return encodeTxn(request);
    case "grant": {
      const { lease, ttlSeconds: TTL } = request;
      return {
        path: "/etcdserverpb.Lease/LeaseGrant",
        bytes: encodeMessage(api.LeaseGrantRequest, { ID: leaseOf(lease), TTL }),
        decode: (bytes) => {
          const answer = decodeMessage(api.LeaseGrantResponse, bytes);
          return { revision: revisionOf(answer), ttlSeconds: answer.TTL };
        },
      };
    }
    case "revoke":
      return {
        path: "/etcdserverpb.Lease/LeaseRevoke",
        bytes: encodeMessage(api.LeaseRevokeRequest, { ID: leaseOf(request.lease) }),
        decode: (bytes) => ({ revision: revisionOf(decodeMessage(api.PutResponse, bytes)) }),
      };
    case "other":
      throw new Error(`nothing is asked for by ${request.name}`);
  }
}

function encodeRange(request: Read): Encoded {
  return {
    path: "/etcdserverpb.KV/Range",
    bytes: encodeMessage(api.RangeRequest, rangeOf(request)),
    decode: (bytes) => {
      const answer = decodeMessage(api.RangeResponse, bytes);
      return { revision: revisionOf(answer), pairs: answer.kvs.map(pairOf) };
    },
  };
}

function encodeTxn(request: Request & { kind: "txn" }): Encoded {
  const compare = request.compares.map(compareOf);
  const branch = (name: "success" | "failure"): Init<api.RequestOp>[] => {
    const ops = request[name].map(opOf);
    if (!request.isNested) return ops;
    return [...ops.slice(0, 1), { requestTxn: { compare, [name]: ops.slice(1) } }];
  };
  const message = { compare, success: branch("success"), failure: branch("failure") };
  return {
    path: "/etcdserverpb.KV/Txn",
    bytes: encodeMessage(api.TxnRequest, message),
    decode: (bytes) => {
      const answer = decodeMessage(api.TxnResponse, bytes);
      const responses = answer.responses.flatMap((one) => one.responseTxn?.responses ?? one);
      const deleted = responses.reduce(
        (sum, { responseDeleteRange }) => sum + (responseDeleteRange?.deleted ?? 0),
        0,
      );
      const ranges = responses.flatMap(({ responseRange }) =>
        responseRange === undefined ? [] : [responseRange.kvs.map(pairOf)],
      );
      return { revision: revisionOf(answer), succeeded: answer.succeeded, deleted, ranges };
    },
  };
}

function compareOf(compare: Compare): Init<api.Compare> {
  const { is = "equal", value, lease } = compare;
  const target = targetOf(compare);
  return {
    ...spanOf(compare),
    target: TARGETS.indexOf(target),
    result: COMPARE_RESULT[is],
    [target]: compare[target],
    ...(value !== undefined && { value: keyToBytes(value) }),
    ...(lease !== undefined && { lease: leaseOf(lease) }),
  };
}

function opOf(step: Step): Init<api.RequestOp> {
  if (step.kind === "range") return { requestRange: rangeOf(step) };
  return step.kind === "put" ? { requestPut: putOf(step) } : { requestDeleteRange: spanOf(step) };
}

export function rangeOf(read: Read): Init<api.RangeRequest> {
  const { isSerializable: serializable = false, revision = 0 } = read;
  return { ...spanOf(read), serializable, revision };
}

const putOf = ({ key, value, lease, keepsLease, wantsPrevious }: Write & { kind: "put" }) => ({
  key: keyToBytes(key),
  value: keyToBytes(value),
  lease: lease === undefined ? 0n : leaseOf(lease),
  ignoreLease: keepsLease === true,
  prevKv: wantsPrevious === true,
});

export function spanOf({ key, end }: Span) {
  const rangeEnd = end === undefined ? "" : end === END ? "\0" : end;
  return { key: keyToBytes(key === "" ? "\0" : key), rangeEnd: keyToBytes(rangeEnd) };
}

export const leaseOf = (lease: string): bigint => BigInt(`0x${lease}`);

export function revisionOf({ header }: { header?: api.ResponseHeader | undefined }): number {
  return header!.revision;
}

export function pairOf(kv: api.KeyValue): Pair {
  return {
    key: bytesToKey(kv.key),
    value: bytesToKey(kv.value),
    modRevision: kv.modRevision,
    createRevision: kv.createRevision,
    version: kv.version,
    ...(kv.lease !== 0n && { lease: kv.lease.toString(16) }),
  };
}

/** Event.EventType. */
const DELETE = 1;

export function changeOf({ type, kv, prevKv }: api.Event): Change {
  const revision = kv!.modRevision;
  return {
    revision,
    key: bytesToKey(kv!.key),
    pair: type === DELETE ? undefined : pairOf(kv!),
    ...(prevKv && { previous: pairOf(prevKv) }),
  };
}
