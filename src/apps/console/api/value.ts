import { history, kv, StatusError } from "../../../client/core/index.ts";
import { Problem, pairJson } from "../../../server/http-api/index.ts";
import { type api, CODE } from "../../../wire/proto/index.ts";
import { kubernetesObjectOf } from "./kubernetes.ts";
import type { ApiRequest } from "./request.ts";
import type { PairJson, ValueAnswer } from "./value-types.ts";

/** One key with all that is known of it. The page writes it through `/v1/keys`. */
export async function getValue(request: ApiRequest): Promise<ValueAnswer> {
  const { client, query, context } = request;
  const key = query.bytes("key");
  if (!key?.length) throw new Problem(400, "name a key");
  const revision = query.number("rev");
  const [pair] = (await client.call(kv.range, { key, revision }, context)).kvs;
  if (pair === undefined) return {};
  const change = await changeOf(pair, request);
  return {
    pair: pairJson(pair) as PairJson,
    time: change?.timeMs ? new Date(change.timeMs).toISOString() : undefined,
    author: change?.author || undefined,
    kubernetes: kubernetesObjectOf(pair.value),
  };
}

/** The last change of a key. Undefined with etcd, which keeps neither time nor author. */
async function changeOf(
  { key, modRevision }: api.KeyValue,
  { client, context }: ApiRequest,
): Promise<api.Change | undefined> {
  const asked = {
    key,
    minRevision: modRevision,
    maxRevision: modRevision,
    limit: 1,
    keysOnly: true,
  };
  try {
    return (await client.call(history.changes, asked, context)).changes[0];
  } catch (error) {
    if (error instanceof StatusError && error.code === CODE.unimplemented) return undefined;
    throw error;
  }
}
