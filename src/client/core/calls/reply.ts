/** Decodes the replies of servers, and checks that they have the parts that callers rely on. */
import {
  api,
  CODE,
  decodeMessage,
  type Init,
  ProtoError,
  RPC,
  type Schema,
} from "../../../wire/proto/index.ts";
import type { Method } from "./call.ts";
import { StatusError } from "./connection.ts";

type Named = { readonly path: string };
type Replying<R> = Pick<Method<unknown, R>, "path" | "response">;

/**
 * The server has reported success, but its reply cannot be used. A write may have happened. The
 * code is `internal`, as in gRPC's own libraries, so `Client` does not repeat the call.
 */
export class BadReply extends StatusError {
  constructor({ path }: Named, fault: string) {
    super(CODE.internal, `the reply to ${path} ${fault}`);
  }
}

/** Rethrows an error from reading a reply: a `ProtoError` as `BadReply`, and others as they are. */
export function throwUndecodable(method: Named, error: unknown): never {
  if (!(error instanceof ProtoError)) throw error;
  throw new BadReply(method, `cannot be decoded: ${error.message}`);
}

/** Decodes a reply, and checks it with `checkReply`. Throws `BadReply`. */
export function decodeReply<R>(method: Replying<R>, bytes: Uint8Array, request?: unknown): R {
  try {
    return checkReply(method, decodeMessage(method.response, bytes), request);
  } catch (error) {
    return throwUndecodable(method, error);
  }
}

/**
 * Returns the reply if it and the messages in its lists have their required fields. A transaction
 * also needs a response for each operation of `request` that ran, or a single one if it deletes. A
 * page with `more` needs a key. Throws `BadReply`.
 */
export function checkReply<R>(method: Replying<R>, reply: R, request?: unknown): R {
  const schema: Schema<unknown> = method.response;
  checkFields(method, schema, reply);
  if (schema === api.TxnResponse)
    checkTxn(reply as api.TxnResponse, request as Init<api.TxnRequest>);
  const page = reply as api.RangeResponse;
  if (schema === api.RangeResponse && page.more) lastKeyOf(page.kvs);
  return reply;
}

function checkFields(method: Named, schema: Schema<unknown>, message: unknown): void {
  for (const field of schema.fields) {
    const value = (message as Record<string, unknown>)[field.name];
    if (field.isRequired && value === undefined)
      throw new BadReply(method, `lacks ${schema.typeName}.${field.protoName}`);
    const items = field.repeated ? field.of?.() : undefined;
    if (items?.fields.some(({ isRequired }) => isRequired))
      for (const item of value as unknown[]) checkFields(method, items, item);
  }
}

function checkTxn(reply: api.Nested<api.TxnResponse>, request: Init<api.TxnRequest>): void {
  // kine answers a transaction that deletes with one response, whose kind depends on its version.
  const deletes = request.success?.some((operation) => operation.requestDeleteRange);
  if (deletes && reply.responses.length === 1) return;
  const operations = (reply.succeeded ? request.success : request.failure) ?? [];
  for (const [at, operation] of operations.entries()) {
    const response = reply.responses[at];
    if (operation.requestRange) responseOf(response, "responseRange");
    if (operation.requestPut) responseOf(response, "responsePut");
    if (operation.requestDeleteRange) responseOf(response, "responseDeleteRange");
    if (operation.requestTxn) checkTxn(responseOf(response, "responseTxn"), operation.requestTxn);
  }
}

/**
 * Returns `part`, a field of a reply to `method`. If it is undefined, throws a `BadReply` that
 * calls the field `name`.
 */
export function present<T>(part: T | undefined, method: Named, name: string): T {
  if (part === undefined) throw new BadReply(method, `lacks ${name}`);
  return part;
}

/** The response to one operation of a transaction. Throws `BadReply`. */
export function responseOf<K extends keyof api.ResponseOp>(
  response: api.ResponseOp | undefined,
  kind: K,
): NonNullable<api.ResponseOp[K]> {
  const part = response?.[kind];
  if (part === undefined) throw new BadReply(RPC.KV.Txn, `lacks the ${kind} of an operation`);
  return part;
}

/** The responses of a transaction that only reads. Throws `BadReply`. */
export function rangesOf(responses: readonly api.ResponseOp[]): api.Nested<api.RangeResponse>[] {
  return responses.map((response) => responseOf(response, "responseRange"));
}

/** The last key of a page that says that more keys follow. Throws `BadReply`. */
export function lastKeyOf(kvs: readonly api.KeyValue[]): Uint8Array {
  return present(kvs.at(-1), RPC.KV.Range, "keys, although it says that more follow").key;
}
