import { recordsOf } from "../../../client/history/index.ts";
import { concatBytes, equalBytes } from "../../../common/base/index.ts";
import { kv, type Read, responseOf } from "../../../client/core/index.ts";
import { Problem, shown } from "../../../server/http-api/index.ts";
import { api, type Init } from "../../../wire/proto/index.ts";
import { senderOf } from "./preview.ts";
import type { ApiRequest } from "./request.ts";
import type { Written } from "./value-types.ts";

/**
 * Moves the value, the lease and the file records of `key` to the new key `to`, in one revision.
 * Answers 409 if `to` exists, or if the last change of `key` is not at the revision `seen`.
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
  const read: Read = (asked) => client.call(kv.range, asked, context);
  const txn = {
    compare: [
      { key, target: api.COMPARE_TARGET.MOD, modRevision: seen },
      { key: to, target: api.COMPARE_TARGET.CREATE, createRevision: 0 },
    ],
    success: [
      { requestPut: { key: to, value: pair.value, lease: pair.lease } },
      { requestDeleteRange: { key } },
      ...(await recordMoves(read, { from: key, to })),
    ],
    failure: [{ requestRange: { key: to, countOnly: true } }],
  };
  const { header, succeeded, responses } = await send(txn);
  if (succeeded) return { revision: header.revision };
  if (responseOf(responses[0], "responseRange").count === 0) throw changed;
  throw new Problem(409, `the key ${shown(to)} exists already, and was left as it is`);
}

/** A record that an earlier file has left at `to` is deleted, so that it does not apply to this one. */
async function recordMoves(
  read: Read,
  { from, to }: { from: Uint8Array; to: Uint8Array },
): Promise<Init<api.RequestOp>[]> {
  const own = await recordsOf(read, from);
  const moved = own.map(({ key, value }) => ({
    key: concatBytes([to, key.subarray(from.length)]),
    value,
  }));
  const left = await recordsOf(read, to);
  const stale = left.filter(({ key }) => !moved.some((it) => equalBytes(it.key, key)));
  return [
    ...moved.map((requestPut) => ({ requestPut })),
    ...[...own, ...stale].map(({ key }) => ({ requestDeleteRange: { key } })),
  ];
}
