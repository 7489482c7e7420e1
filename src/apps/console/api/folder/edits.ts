/** Saves several keys in one transaction, if each is still as the person has seen it. */
import { base64ToBytes, formatBytes } from "../../../../common/base/index.ts";
import { responseOf, StatusError } from "../../../../client/core/index.ts";
import { isTooLarge } from "../../../../client/recipes/index.ts";
import { keyJson, Problem, shown } from "../../../../server/http-api/index.ts";
import { api, encodeMessage, type Init } from "../../../../wire/proto/index.ts";
import { senderOf } from "../preview.ts";
import type { ApiRequest } from "../request.ts";
import type { EditJson, Saved } from "./folder-types.ts";

interface Edit {
  readonly key: Uint8Array;
  readonly seen: number;
  readonly value: Uint8Array | null;
  readonly lease: bigint;
}

/** Answers 409 if a key has changed, and 413 at a limit of the cluster. Neither writes anything. */
export async function saveEdits(request: ApiRequest, send = senderOf(request)): Promise<Saved> {
  const list = request.body["edits"];
  if (!Array.isArray(list) || list.length === 0)
    throw new Problem(400, "edits must be a list that is not empty");
  const edits = list.map(parseEdit);
  const { MOD: target } = api.COMPARE_TARGET;
  const txn = {
    compare: edits.map(({ key, seen }) => ({ key, target, modRevision: seen })),
    success: edits.map(operationOf),
    failure: edits.map(({ key }) => ({ requestRange: { key, keysOnly: true } })),
  };
  const answer = await send(txn).catch((error: unknown) => {
    throw (error instanceof StatusError && refusalOf(error, txn)) || error;
  });
  if (answer.succeeded) return { revision: answer.header.revision };
  const found = answer.responses.map((response) => responseOf(response, "responseRange").kvs[0]);
  const changed = edits.filter(({ seen }, at) => (found[at]?.modRevision ?? 0) !== seen);
  throw new Conflict(changed.map(({ key }) => key));
}

function operationOf({ key, seen, value, lease }: Edit): Init<api.RequestOp> {
  if (value === null) return { requestDeleteRange: { key } };
  return { requestPut: seen === 0 ? { key, value, lease } : { key, value, ignoreLease: true } };
}

class Conflict extends Problem {
  readonly #keys: readonly Uint8Array[];

  constructor(keys: readonly Uint8Array[]) {
    super(409, `the key ${shown(keys[0]!)} has changed meanwhile, so nothing was saved`);
    this.#keys = keys;
  }

  override get json(): object {
    return { ...super.json, changed: this.#keys.map(keyJson) };
  }
}

/** Explains the refusals for which the cluster's own message does not say what to do. */
function refusalOf(error: StatusError, txn: Init<api.TxnRequest>): Problem | undefined {
  const refusal = (status: number, why: string) =>
    new Problem(status, `${why}. Nothing was saved.`);
  const overLimit = (amount: string, flag: string) =>
    refusal(413, `${amount} do not fit into one transaction. Save fewer keys, or raise ${flag}`);
  if (error.is("tooManyOps"))
    return overLimit(
      `${txn.success!.length} changes`,
      "--max-txn-ops (128 by default) on the members",
    );
  if (isTooLarge(error)) {
    const size = formatBytes(encodeMessage(api.TxnRequest, txn).length);
    return overLimit(size, "--max-request-bytes on the members and the console");
  }
  if (error.is("permissionDenied"))
    return refusal(403, "Your roles do not let you read and write all of these keys");
  return error.is("leaseNotFound") ? refusal(409, "The lease of a key has ended") : undefined;
}

function parseEdit(json: Partial<Record<keyof EditJson, unknown>> | null, at: number): Edit {
  const { keyBase64, valueBase64, seen, lease = "0" } = json ?? {};
  const invalid = (why: string) => new Problem(400, `edits[${at}].${why}`);
  const decode = (text: unknown) => (typeof text === "string" ? base64ToBytes(text) : undefined);
  const key = decode(keyBase64);
  if (!key?.length) throw invalid("keyBase64 must be a key in base64");
  const value = valueBase64 === null ? null : decode(valueBase64);
  if (value === undefined) throw invalid("valueBase64 must be base64, or null to delete the key");
  if (typeof seen !== "number" || !Number.isSafeInteger(seen) || seen < 0)
    throw invalid("seen must be the key's revision, or 0 for a new key");
  if (typeof lease !== "string" || !/^-?[\da-f]{1,16}$/.test(lease))
    throw invalid("lease must be an id in hex");
  const id = BigInt(`0x${lease.replace("-", "")}`);
  return { key, seen, value, lease: BigInt.asIntN(64, lease.startsWith("-") ? -id : id) };
}
