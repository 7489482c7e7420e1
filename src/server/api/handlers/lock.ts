import { copyBytes } from "../../../common/base/index.ts";
import type { ServerCall } from "../../../wire/grpc/index.ts";
import { api, decodeMessage, type Init } from "../../../wire/proto/index.ts";
import { type LocalClient, refused } from "../concurrency/local-client.ts";
import {
  clientKey,
  createdAt,
  firstUnder,
  prefixOf,
  waitForEarlier,
} from "../concurrency/queue.ts";
import { serveRecipe } from "../concurrency/recipe-calls.ts";
import type { HandlerContext } from "../context.ts";

/**
 * v3lockpb.Lock. Each client puts a key under the name of the lock; the client whose key was
 * created first holds the lock until its lease ends. Clients of etcd that lock by themselves use
 * the same keys. Source: etcd `server/etcdserver/api/v3lock`, `client/v3/concurrency/mutex.go`.
 */
export function lock(context: HandlerContext, bytes: Uint8Array, call: ServerCall): void {
  const request = decodeMessage(api.LockRequest, copyBytes(bytes));
  serveRecipe(context, call, api.LockResponse, (client) => acquire(client, request));
}

async function acquire(
  client: LocalClient,
  request: api.LockRequest,
): Promise<Init<api.LockResponse>> {
  const lease = await client.lease(request.lease);
  const prefix = prefixOf(request.name);
  const key = clientKey(prefix, lease);
  const owner = { requestRange: firstUnder(prefix) };
  const { header, succeeded, responses } = await client.txn({
    compare: [createdAt(key, 0)],
    success: [{ requestPut: { key, lease } }, owner],
    failure: [{ requestRange: { key } }, owner],
  });
  const mine = succeeded ? header.revision : responses[0]!.responseRange!.kvs[0]!.createRevision;
  if (responses[1]!.responseRange!.kvs[0]!.createRevision === mine) {
    if (client.isAbandoned && succeeded && request.lease === 0n) await release(client, key);
    return { header, key };
  }
  try {
    await waitForEarlier(client, prefix, mine - 1);
    const { header, kvs } = await client.range({ key });
    if (kvs.length > 0) return { header, key };
  } catch (error) {
    await release(client, key);
    throw error;
  }
  throw refused("mutex: session is expired");
}

/**
 * Deletes the key, so that the next client gets the lock. If that fails, the key ends with its
 * lease.
 */
async function release(client: LocalClient, key: Uint8Array): Promise<void> {
  await client.delete(key).catch(() => {});
}

export function unlock(context: HandlerContext, bytes: Uint8Array, call: ServerCall): void {
  const { key } = decodeMessage(api.UnlockRequest, copyBytes(bytes));
  serveRecipe(context, call, api.UnlockResponse, async (client) => {
    const { header } = await client.delete(key);
    return { header };
  });
}
