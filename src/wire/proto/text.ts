import { quoteBytes, quoteText } from "../../common/base/index.ts";
import { InternalRequest, REQUEST } from "./internal-codec.ts";
import * as api from "./api.ts";
import { isUnset } from "./json.ts";
import { decodeMessage, type FieldInfo, hasMoreFields, type Schema } from "./schema.ts";
import { ProtoError } from "./wire.ts";

/**
 * The most fields that are printed, so that the event loop is not blocked. A txn of 128 operations
 * fits.
 */
const FIELDS_MAX = 2000;
/** Longer keys and names are cut. */
const QUOTED_LENGTH_MAX = 512;

/**
 * Decodes a request in order to log it. Returns undefined if only its size can be logged: it has
 * very many fields, or the table-driven decoder refuses what a hand-written codec accepted, such as
 * very deeply nested txns. Logging must not crash the member, which would meet the same entry again
 * at each restart.
 */
export function decodeForLog<T>(schema: Schema<T>, bytes: Uint8Array): T | undefined {
  try {
    return hasMoreFields(schema, bytes, FIELDS_MAX) ? undefined : decodeMessage(schema, bytes);
  } catch (error) {
    if (error instanceof ProtoError) return undefined;
    throw error;
  }
}

/**
 * Prints messages on one line, as in etcd's log: in protobuf's text format, without zeros. Of
 * values that clients store, only the size is printed. For messages with such values etcd uses an
 * older format, with `<>` around messages and a space after each field.
 */
export function messageText<T>(schema: Schema<T>, message: T): string {
  const values = message as Record<string, unknown>;
  const parts = schema.fields.flatMap((field) => {
    const value = values[field.name];
    if (isUnset(field, value)) return [];
    const items = field.repeated ? (value as unknown[]) : [value];
    return items.map((item) => `${field.protoName}:${valueText(field, item)}`);
  });
  return parts.join(" ");
}

function valueText({ kind, of, names }: FieldInfo, value: unknown): string {
  switch (kind) {
    case "message":
      return `{${messageText(of!(), value as object)}}`;
    case "enum":
      return nameIn(names!, value as number);
    case "string":
    case "bytes":
      return quoted(value as string | Uint8Array);
    default:
      return String(value);
  }
}

function quoted(value: string | Uint8Array): string {
  const shown = value.slice(0, QUOTED_LENGTH_MAX);
  const text = typeof shown === "string" ? quoteText(shown) : quoteBytes(shown);
  return shown.length < value.length ? `${text}...` : text;
}

function nameIn(names: Readonly<Record<string, number>>, value: number): string {
  return Object.keys(names).find((name) => names[name] === value) ?? String(value);
}

// --- With values left out ---

/** The request in a log entry. */
export function entryText(data: Uint8Array): string {
  if (new InternalRequest().decode(data).field === REQUEST.v2) return "v2";
  const decoded = decodeForLog(api.InternalRaftRequest, data);
  if (decoded === undefined) return `size:${data.length}`;
  const { header, ...request } = decoded;
  const id = header === undefined ? "" : messageText(api.RequestHeader, header);
  const redacted = redactedText(request);
  if (redacted !== undefined) return `header:<${id}> ${redacted}`;
  const rest = messageText(api.InternalRaftRequest, { ...request, header: undefined });
  return `header:{${id}} ${rest}`;
}

type Request = Omit<api.InternalRaftRequest, "header">;

/**
 * The text of a request that etcd prints in a form of its own: values by their size, users without
 * their password, leases in hexadecimal. Undefined for any other request.
 */
function redactedText(request: Request): string | undefined {
  const { put, txn, leaseGrant, leaseRevoke } = request;
  const { authenticate, authUserAdd, authUserChangePassword } = request;
  if (put !== undefined) return `put:<${putText(put)}>`;
  if (txn !== undefined) return `txn:<${txnText(txn)}>`;
  if (leaseGrant !== undefined) {
    return `lease_grant:<ttl:${leaseGrant.TTL}-second id:${hex(leaseGrant.ID)}>`;
  }
  if (leaseRevoke !== undefined) return `lease_revoke:<id:${hex(leaseRevoke.ID)}>`;
  if (authenticate !== undefined) return `authenticate:<name:${authenticate.name}>`;
  if (authUserAdd !== undefined) return `auth_user_add:<name:${authUserAdd.name}>`;
  if (authUserChangePassword === undefined) return undefined;
  return `auth_user_change_password:<name:${authUserChangePassword.name}>`;
}

const hex = (id: bigint) => BigInt.asUintN(64, id).toString(16).padStart(16, "0");

export function putText(put: api.PutRequest): string {
  return olderText([
    ["key", put.key],
    ["value_size", put.value.length],
    ["lease", put.lease],
    ["prev_kv", put.prevKv],
    ["ignore_value", put.ignoreValue],
    ["ignore_lease", put.ignoreLease],
  ]);
}

export function txnText({ compare, success, failure }: api.TxnRequest): string {
  const list = (texts: readonly string[]) => texts.join(" ");
  return (
    `compare:<${list(compare.map(compareText))}> ` +
    `success:<${list(success.map(operationText))}> failure:<${list(failure.map(operationText))}>`
  );
}

function compareText(compare: api.Compare): string {
  const { result, target, key, value, rangeEnd } = compare;
  if (value === undefined) return messageText(api.Compare, compare);
  return olderText([
    ["result", result && nameIn(api.COMPARE_RESULT, result)],
    ["target", target && nameIn(api.COMPARE_TARGET, target)],
    ["key", key],
    ["value_size", value.length],
    ["range_end", rangeEnd],
  ]);
}

function operationText(operation: api.RequestOp): string {
  const { requestPut, requestTxn } = operation;
  if (requestPut !== undefined) return `request_put:<${putText(requestPut)}>`;
  if (requestTxn !== undefined) return `request_txn:<${txnText(requestTxn)}>`;
  return messageText(api.RequestOp, operation);
}

type OlderValue = Uint8Array | string | number | bigint | boolean;

function olderText(fields: readonly (readonly [name: string, value: OlderValue])[]): string {
  return fields
    .filter(([, value]) => (value instanceof Uint8Array ? value.length > 0 : Boolean(value)))
    .map(([name, value]) => `${name}:${value instanceof Uint8Array ? quoted(value) : value} `)
    .join("");
}
