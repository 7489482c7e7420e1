import { createReadStream } from "node:fs";
import { formatBytes } from "../../common/base/index.ts";
import type { Io } from "../../common/command-line/index.ts";
import { readUpTo } from "../../common/files/index.ts";

/** What to do about an input that is over `Ctl.sendBytesMax`. */
export const RAISE_LIMIT =
  "If it is the right input, raise --max-request-bytes of this command and of the servers.";

/**
 * Reads a file, or standard input for the path `-`. Resolves with undefined if it has more than
 * `bytesMax` bytes. Rejects with the system's error, which has the path.
 */
export function readInput(io: Io, path: string, bytesMax: number): Promise<Uint8Array | undefined> {
  if (path === "-") return readUpTo(io.stdin, bytesMax);
  return readUpTo(createReadStream(path), bytesMax).catch((error: Error) => {
    throw Object.assign(error, { path });
  });
}

/** For example `standard input is over the limit of 2.1 MB`. */
export function overLimit(name: string, bytesMax: number): string {
  return `${name} is over the limit of ${formatBytes(bytesMax)}`;
}
