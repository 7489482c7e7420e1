import { readFileSync } from "node:fs";
import { anyTextToBytes, bytesToAnyText } from "../base/index.ts";

/**
 * Arguments that may hold any bytes, as keys do. Node decodes the command line as UTF-8 and loses
 * other bytes, so this function reads such a command line again from the system. A byte that is not
 * UTF-8 becomes a lone surrogate, U+DC00 plus the byte, which `argBytes` turns back.
 */
export function rawArgs(argv: readonly string[]): readonly string[] {
  if (!argv.some((arg) => arg.includes("\ufffd"))) return argv;
  return readList("/proc/self/cmdline")?.slice(-argv.length) ?? argv;
}

/** As `rawArgs`, for the environment: values that are not UTF-8 are read again from the system. */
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
    return bytesToAnyText(readFileSync(file)).split("\0").slice(0, -1);
  } catch {
    return undefined;
  }
}

export { anyTextToBytes as argBytes, bytesToAnyText as bytesAsText };
