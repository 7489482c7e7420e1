import { createHash } from "node:crypto";
import { eachInSlices } from "../../common/timers/index.ts";

/** The bytes of a request, with the digests by which the server checks them. */
export interface Body {
  readonly bytes: Uint8Array;
  readonly md5: Buffer;
  readonly sha256: Buffer;
}

/**
 * Small enough to be hashed within one slice of the event loop, and to be sent over a slow
 * connection before the silence timeout ends the request.
 */
const PIECE_BYTES = 128 * 1024;

export async function bodyOf(bytes: Uint8Array): Promise<Body> {
  const [md5, sha256] = [createHash("md5"), createHash("sha256")];
  await eachInSlices(piecesOf(bytes), (piece) => {
    md5.update(piece);
    sha256.update(piece);
  });
  return { bytes, md5: md5.digest(), sha256: sha256.digest() };
}

export function* piecesOf(bytes: Uint8Array): Iterable<Uint8Array> {
  for (let at = 0; at < bytes.length; at += PIECE_BYTES) yield bytes.subarray(at, at + PIECE_BYTES);
}
