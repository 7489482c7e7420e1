import { isUtf8 } from "node:buffer";
import { readFileSync } from "node:fs";
import { runeBytes } from "../../common/base/index.ts";

/**
 * Arguments that may hold any bytes, as keys do. Node decodes the command line as UTF-8 and loses
 * other bytes, so this function reads such a command line again from the system. A byte that is not
 * UTF-8 becomes a lone surrogate, U+DC00 plus the byte, which `argBytes` turns back.
 */
export function rawArgs(argv: readonly string[]): readonly string[] {
  if (!argv.some((arg) => arg.includes("\ufffd"))) return argv;
  return readList("/proc/self/cmdline")?.slice(-argv.length) ?? argv;
}

/** The same for the environment. */
export function rawEnv(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const lossy = Object.keys(env).filter((name) => env[name]?.includes("\ufffd"));
  if (lossy.length === 0) return env;
  const pairs = readList("/proc/self/environ") ?? [];
  const raw = { ...env };
  for (const name of lossy) {
    const pair = pairs.find((each) => each.startsWith(`${name}=`));
    if (pair !== undefined) raw[name] = pair.slice(name.length + 1);
  }
  return raw;
}

/** The texts in a file that ends each with a zero byte; undefined on systems without the file. */
function readList(file: string): string[] | undefined {
  try {
    return bytesAsText(readFileSync(file)).split("\0").slice(0, -1);
  } catch {
    return undefined;
  }
}

/** The bytes as an argument, with a lone surrogate for each byte that is not UTF-8. */
export function bytesAsText(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString();
  let text = "";
  for (let at = 0; at < bytes.length; ) {
    const size = runeBytes(bytes, at);
    text +=
      size === 0 ? String.fromCharCode(0xdc00 + bytes[at]!) : bytes.toString("utf8", at, at + size);
    at += Math.max(1, size);
  }
  return text;
}

/** The bytes of an argument. */
export function argBytes(arg: string): Uint8Array {
  if (arg.isWellFormed()) return Buffer.from(arg);
  const parts = [...arg].map((character) => {
    const code = character.charCodeAt(0);
    const isByte = character.length === 1 && code >= 0xdc80 && code <= 0xdcff;
    return isByte ? Buffer.of(code - 0xdc00) : Buffer.from(character);
  });
  return Buffer.concat(parts);
}
