/**
 * Reads a stream to its end. Resolves with undefined as soon as it has more than `bytesMax` bytes,
 * because a pipe or a device may never end. Rejects with the stream's error.
 */
export async function readUpTo(
  input: AsyncIterable<Uint8Array | string>,
  bytesMax: number,
): Promise<Buffer | undefined> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const piece of input) {
    const chunk = typeof piece === "string" ? Buffer.from(piece) : piece;
    bytes += chunk.length;
    if (bytes > bytesMax) return undefined;
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
