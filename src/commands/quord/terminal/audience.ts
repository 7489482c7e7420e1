import { isatty } from "node:tty";
import { type Advice, adviceText, isPersonReading } from "../../../common/command-line/index.ts";

/** Whoever sets one of these flags asks for etcd's log, also at a terminal. */
export const LOG_FLAGS = ["log-format", "log-level", "log-outputs"] as const;

/**
 * Whether a person reads standard error, and neither the command line nor a variable sets one of
 * `flags`. It does not parse the command line, which may have the mistake that is to be reported.
 */
export function isForPerson(argv: readonly string[], flags: readonly string[]): boolean {
  const { env } = process;
  const given = new Set(argv.map((word) => /^--?([^=]*)/.exec(word)?.[1]));
  const hasFormat = flags.some(
    (name) => given.has(name) || env[`ETCD_${name.toUpperCase().replaceAll("-", "_")}`],
  );
  // Reading `process.stderr` would change the mode of a pipe.
  return isPersonReading({ out: { isTTY: isatty(2) }, env, hasFormat });
}

/** Lays an error out for the terminal. */
export function errorText(advice: Advice): string {
  return adviceText("Error", advice, { out: { isTTY: true }, env: process.env });
}
