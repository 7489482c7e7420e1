import { equalBytes } from "../../../common/base/index.ts";
import { kv, responseOf } from "../../../client/core/index.ts";
import { Problem, shown } from "../../../server/http-api/index.ts";
import { api } from "../../../wire/proto/index.ts";
import { senderOf } from "./preview.ts";
import type { ApiRequest } from "./request.ts";
import type { Written } from "./value-types.ts";

/**
 * Moves the value and the lease of `key` to the new key `to`, in one revision. Answers 409 if `to`
 * exists, or if the last change of `key` is not at the revision `seen`.
 */
export async function renameKey(request: ApiRequest, send = senderOf(request)): Promise<Written> {
  const { client, query, context } = request;
  const [key, to, seen] = [query.bytes("key"), query.bytes("to"), query.number("seen")];
  if (!key?.length || !to?.length) throw new Problem(400, "name a key, and its new name in to");
  if (equalBytes(key, to)) throw new Problem(400, "the new name is the old one");
  if (seen === undefined) throw new Problem(400, "seen must be the revision of the key");
  const changed = new Problem(
    409,
    `the key ${shown(key)} has changed meanwhile, and was not renamed`,
  );
  const [pair] = (await client.call(kv.range, { key }, context)).kvs;
  if (pair === undefined) throw new Problem(404, `the key ${shown(key)} does not exist`);
  if (pair.modRevision !== seen) throw changed;
  const txn = {
    compare: [
      { key, target: api.COMPARE_TARGET.MOD, modRevision: seen },
      { key: to, target: api.COMPARE_TARGET.CREATE, createRevision: 0 },
    ],
    success: [
      { requestPut: { key: to, value: pair.value, lease: pair.lease } },
      { requestDeleteRange: { key } },
    ],
    failure: [{ requestRange: { key: to, countOnly: true } }],
  };
  const { header, succeeded, responses } = await send(txn);
  if (succeeded) return { revision: header.revision };
  if (responseOf(responses[0], "responseRange").count === 0) throw changed;
  throw new Problem(409, `the key ${shown(to)} exists already, and was left as it is`);
}
