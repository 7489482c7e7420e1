import { collectGarbage } from "../../../server/process/index.ts";

/**
 * Each byte of a body or an answer is copied several times, and V8 would let 64 MiB of such buffers
 * pile up. So a collection begins whenever this many bytes have passed through the process.
 */
const COLLECTION_BYTES = 8 * 1024 * 1024;

let passedBytes = 0;

/** Call it with each body and each answer of a member. Returns `bytes`. */
export function countGarbage(bytes: Uint8Array): Uint8Array {
  passedBytes += bytes.length;
  if (passedBytes >= COLLECTION_BYTES) {
    passedBytes = 0;
    collectGarbage();
  }
  return bytes;
}
