import { quoteBytes, textToBytes } from "../../../common/base/index.ts";
import {
  errorNameOf,
  isTlsRefusal,
  type StatusError,
  wasRefused,
} from "../../../client/core/index.ts";
import { BeforeHistory, TimesUnknown } from "../../../client/history/index.ts";
import { TxnOverLimit } from "../../../client/recipes/index.ts";
import { statusText } from "../../../wire/http1/index.ts";
import {
  exceededShare,
  isStoreShareExceeded,
  type Rule,
  ruleOfRefusal,
} from "../../../wire/policy/index.ts";
import { CODE, type ErrorName, fail } from "../../../wire/proto/index.ts";
import type { Fields } from "../../grpc-and-json/index.ts";

/** Why a request fails, as its client learns it (RFC 9457). */
export class Problem extends Error {
  readonly status: number;
  readonly fields: Fields;

  constructor(status: number, detail: string, fields: Fields = {}) {
    super(detail);
    this.status = status;
    this.fields = { ...FIELDS_OF_STATUS[status], ...fields };
  }

  /** Whether the same request may succeed later. */
  get isPassing(): boolean {
    return this.status === 429 || this.status === 503;
  }

  get json(): object {
    const { status, message: detail } = this;
    return { title: statusText(status), status, detail, ...ruleOfRefusal(detail) };
  }
}

const FIELDS_OF_STATUS: Readonly<Record<number, Fields>> = {
  401: { "WWW-Authenticate": 'Basic realm="quord", charset="UTF-8", Bearer realm="quord"' },
  429: { "Retry-After": "1" },
  503: { "Retry-After": "1" },
};

/**
 * HTTP statuses for the errors whose gRPC code is not specific enough. `detail`, if given, replaces
 * an unclear message of etcd.
 */
const BY_NAME: Partial<Record<ErrorName, readonly [status: number, detail?: string]>> = {
  userEmpty: [401, "the cluster has users: send Basic or Bearer credentials"],
  authFailed: [401],
  passwordNotUsed: [401],
  invalidAuthToken: [401],
  authOldRevision: [401, "users or roles have changed since the token was made"],
  permissionDenied: [403],
  keyNotFound: [404, "ttl=keep needs a key that exists"],
  compacted: [410],
  futureRev: [
    400,
    `${fail("futureRev").message}; a number is always a revision, never a Unix time`,
  ],
  requestTooLarge: [413],
  rollbackConflict: [409],
  rollbackTooWide: [413],
  rollbackTooMany: [413],
  rollbackTooLarge: [413],
  tooManyRequests: [429],
  noSpace: [507],
  notSupportedForLearner: [503],
  // The lease has expired between its grant and the write that uses it.
  leaseNotFound: [503],
};

const BY_CODE: Readonly<Record<number, number>> = {
  [CODE.invalidArgument]: 400,
  [CODE.outOfRange]: 400,
  [CODE.unauthenticated]: 401,
  [CODE.permissionDenied]: 403,
  // Apart from `BY_NAME`, `BY_RULE` and shares, only a message that is too large has this code.
  [CODE.resourceExhausted]: 413,
  [CODE.unimplemented]: 501,
};

const BY_RULE: Readonly<Record<Rule, number>> = {
  maxBytes: 507,
  maxKeys: 507,
  maxDelete: 409,
  parse: 400,
  schema: 400,
};

/** Converts the error of a failed call into an HTTP problem. */
export function problemOf(error: StatusError, { isWrite } = { isWrite: false }): Problem {
  if (error instanceof TimesUnknown) return new Problem(422, error.message);
  if (error instanceof BeforeHistory) return new Problem(410, error.message);
  if (error instanceof TxnOverLimit) return new Problem(413, error.message);
  const broken = ruleOfRefusal(error.message);
  if (broken !== undefined) return new Problem(BY_RULE[broken.rule], error.message);
  if (isStoreShareExceeded(error.message)) return new Problem(507, error.message);
  if (exceededShare(error.message) !== undefined) return new Problem(429, error.message);
  const name = errorNameOf(error);
  const { code, message } = name === undefined ? error : fail(name);
  const [status = BY_CODE[code], detail = message] = (name && BY_NAME[name]) ?? [];
  if (status !== undefined) return new Problem(status, detail);
  const wasNotBegun = error.isUnprocessed || wasRefused(error);
  const isOutage = error.isOutage || code === CODE.internal;
  if (!isOutage && !wasNotBegun) return new Problem(500, message);
  if (isWrite && !wasNotBegun) return new Problem(504, `${message}; the write may have happened`);
  return new Problem(503, isTlsRefusal(message) ? message + CERTIFICATE_HINT : message);
}

export const CERTIFICATE_HINT = "; a client certificate is lent only to callers on a Unix socket";

const SHOWN_BYTES_MAX = 200;

/** A caller's key or text for a message: quoted, and cut if it is long. */
export function shown(text: Uint8Array | string): string {
  const bytes = typeof text === "string" ? textToBytes(text) : text;
  const rest = bytes.length > SHOWN_BYTES_MAX ? "…" : "";
  return quoteBytes(bytes.subarray(0, SHOWN_BYTES_MAX)) + rest;
}
