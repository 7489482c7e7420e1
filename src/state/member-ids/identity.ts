/**
 * Ids as etcd computes them (`membership.NewMember`, `genID`). All members compute the same ids
 * from the same URLs and token.
 */

import { hash } from "node:crypto";

/** First eight bytes of SHA-1 over the sorted peer URLs and the cluster's token. */
export function memberId(peerUrls: readonly string[], token: string): bigint {
  return firstEight(Buffer.from(peerUrls.toSorted().join("") + token));
}

/** First eight bytes of SHA-1 over the member ids, ascending. */
export function clusterId(memberIds: readonly bigint[]): bigint {
  const bytes = Buffer.alloc(8 * memberIds.length);
  memberIds
    .toSorted((a, b) => (a < b ? -1 : 1))
    .forEach((id, at) => bytes.writeBigUInt64BE(id, 8 * at));
  return firstEight(bytes);
}

const firstEight = (bytes: Buffer): bigint => hash("sha1", bytes, "buffer").readBigUInt64BE(0);
