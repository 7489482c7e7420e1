import type { Gzip } from "../../wire/grpc/index.ts";

/** Loaded with the first compressed message, because few clients compress. */
const zlib = () => process.getBuiltinModule("node:zlib");

/** gRPC's gzip compression. It is synchronous, because messages are small. */
export const gzip: Gzip = {
  compress: (bytes) => zlib().gzipSync(bytes),
  expand: (bytes, bytesMax) => {
    try {
      return zlib().gunzipSync(bytes, { maxOutputLength: bytesMax });
    } catch (error) {
      return { error: describe((error as NodeJS.ErrnoException).code, bytes.length) };
    }
  },
};

/** Length of a gzip header. */
const HEADER_BYTES = 10;

/** The error in the words of Go's library. */
function describe(code: string | undefined, length: number): string {
  if (code === "ERR_BUFFER_TOO_LARGE") return "too large";
  if (code === "Z_BUF_ERROR" || length < HEADER_BYTES) return "unexpected EOF";
  return "gzip: invalid header";
}
