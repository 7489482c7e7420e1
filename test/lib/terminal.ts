/** Programs that run at a terminal of their own, with `script` of util-linux. */
import { symlinkSync } from "node:fs";
import { join, resolve } from "node:path";
import { freshDir } from "./processes.ts";

/**
 * Returns the program and the arguments that run a command on a pseudo-terminal. Everything that
 * the terminal shows arrives on the standard output of `script`.
 */
export function atTerminal(program: string, words: readonly string[]): [string, string[]] {
  const line = [program, ...words].map((word) => `'${word.replaceAll("'", `'\\''`)}'`).join(" ");
  return ["script", ["-qec", line, "/dev/null"]];
}

/** Converts a terminal's output to plain text: a terminal ends each line with CR and LF. */
export const textOfTerminal = (shown: string): string => shown.replaceAll("\r\n", "\n");

/** A link to a program. At a terminal, quord's programs print etcd's texts only under its names. */
export function underName(name: string, program: string): string {
  const link = join(freshDir(), name);
  symlinkSync(resolve(program), link);
  return link;
}
