import { createHmac } from "node:crypto";
import { base64ToBytes, decodeText, hexToBytes, systemErrorText } from "../../common/base/index.ts";
import { readFileInPool, readFileNow } from "../../common/files/index.ts";
import { ArchiveError } from "./errors.ts";

export interface Key {
  /** Eight hexadecimal digits that appear in object names. They reveal nothing about the secret. */
  readonly id: string;
  readonly secret: Uint8Array;
}

const KEY_BYTES = 32;

export function keyOf(secret: Uint8Array): Key {
  const id = createHmac("sha256", secret).update("quord backup key id").digest("hex").slice(0, 8);
  return { id, secret };
}

/**
 * Reads a key from each line: 32 bytes in hexadecimal or base64. Skips empty lines and comments
 * (`#`). Throws an `ArchiveError` if the file is unreadable, has an invalid line or has no key. The
 * error never shows the file's content.
 */
export function readKeys(path: string): Key[] {
  let text = "";
  try {
    text = decodeText(readFileNow(path));
  } catch (error) {
    refuse(path, path === "" ? "its name is empty" : systemErrorText(error as Error));
  }
  return keysIn(path, text);
}

/**
 * Like `readKeys`, but asynchronous, so that the process keeps running if the file's disk hangs.
 */
export async function readKeysAgain(path: string): Promise<Key[]> {
  const failed = (error: Error): never => refuse(path, systemErrorText(error));
  return keysIn(path, await readFileInPool(path).then(decodeText).catch(failed));
}

function refuse(path: string, why: string): never {
  const hint = "make a key with `openssl rand -hex 32`";
  throw new ArchiveError("key", `cannot use the key file "${path}": ${why}; ${hint}`);
}

function keysIn(path: string, text: string): Key[] {
  const keys = text.split(/\r\n?|\n/).flatMap((raw, at) => {
    const line = raw.trim();
    if (line === "" || line.startsWith("#")) return [];
    const secret = /^[\da-f]{64}$/i.test(line) ? hexToBytes(line) : base64ToBytes(line);
    if (secret?.length === KEY_BYTES) return [keyOf(secret)];
    return refuse(path, `line ${at + 1} is not ${KEY_BYTES} bytes in hexadecimal or base64`);
  });
  return keys.length > 0 ? keys : refuse(path, "it has no key");
}
