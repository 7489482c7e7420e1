/** What a comparison through grpc-proxies forgives or avoids: see docs/guides/proxies.md. */
import type { Message } from "@bufbuild/protobuf";
import type { RangeRequest, RangeResponse, TxnRequest, WatchResponse } from "../../lib/api.ts";
import type { Answer } from "../../lib/grpc.ts";
import type { Proxied } from "./world.ts";

/** A cached range has the header of the moment when a member answered it. */
export function forgiveCached(request: Message, a: Message, b: Message): void {
  if ((request as RangeRequest).serializable)
    (a as RangeResponse).header = (b as RangeResponse).header!;
}

/** etcd's proxy turns the codes of many errors into Unknown. quord's keeps the member's code. */
export function isSameRefusal(ours: Answer, theirs: Answer): boolean {
  return ours.code !== 0 && theirs.code === 2 && ours.text === theirs.text;
}

/** Takes out of a request what etcd's proxy answers unlike a member. */
export function avoidFaultsOfProxy(request: Message): void {
  if (request.$typeName === "etcdserverpb.RangeRequest") {
    const range = request as RangeRequest;
    // If a request has both of these mistakes, etcd's proxy reports a different one than a member
    // does.
    if (range.key.length === 0) range.sortOrder = range.sortTarget = 0;
    // The proxy's cache misses the changes of nested transactions and of revoked leases.
    range.serializable = false;
  } else if (request.$typeName === "etcdserverpb.TxnRequest") {
    const txn = request as TxnRequest;
    for (const branch of ["success", "failure"] as const) {
      // An empty operation makes etcd's proxy panic.
      txn[branch] = txn[branch].filter((op) => op.request.value !== undefined);
      for (const op of txn[branch]) avoidFaultsOfProxy(op.request.value!);
    }
  }
}

/**
 * A proxy confirms a cancellation with the revision that the watcher has reached. etcd's proxy
 * leaves the header of other replies, and the reason of a refusal, partly empty.
 */
export function comparedReply(reply: WatchResponse, proxied: Proxied | undefined): object {
  if (proxied === "both") return { ...reply, header: null, cancelReason: "" };
  return proxied === "ours" && !reply.created ? { ...reply, header: null } : reply;
}
