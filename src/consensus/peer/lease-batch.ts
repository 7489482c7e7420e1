// `POST /quord/leases` renews many leases. etcd has no such path, and answers 404.
//
//   request    i64le  for each lease: its id
//   response   i64le  for each lease: its TTL in seconds; 0: it is gone; -1: renew it singly
import type { PeerTtls } from "../member/index.ts";

export const BATCH_PATH = "/quord/leases";
/** A longer request is refused. This is eight times the size of the batches that members make. */
export const BATCH_BYTES_MAX = 64 * 1024;
const NUMBER_BYTES = 8;
const SINGLY = -1;

export function encodeIds(ids: readonly bigint[]): Uint8Array {
  const bytes = Buffer.alloc(ids.length * NUMBER_BYTES);
  for (const [i, id] of ids.entries()) bytes.writeBigInt64LE(id, i * NUMBER_BYTES);
  return bytes;
}

/** Undefined if the bytes end within a number. */
export function decodeIds(bytes: Uint8Array): bigint[] | undefined {
  if (bytes.length % NUMBER_BYTES !== 0) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const length = bytes.length / NUMBER_BYTES;
  return Array.from({ length }, (_, i) => view.getBigInt64(i * NUMBER_BYTES, true));
}

export function encodeTtls(ttls: PeerTtls): Uint8Array {
  return encodeIds(ttls.map((seconds) => BigInt(seconds ?? SINGLY)));
}

export function decodeTtls(bytes: Uint8Array): PeerTtls | undefined {
  return decodeIds(bytes)?.map((seconds) => (seconds < 0n ? undefined : Number(seconds)));
}
