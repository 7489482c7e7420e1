import { shellWord } from "../../../common/command-line/index.ts";
import type { RangeFlags } from "../../keys/index.ts";
import { connectionWords } from "../connection-words.ts";
import type { Ctl } from "../ctl.ts";

export const WITH_LEASED = "--skip-leased=false";

type UndoFlags = RangeFlags & { readonly "skip-leased"?: boolean };

/**
 * The command that undoes a rollback of `keys`. `revision` is the revision that the rollback
 * created.
 */
export function undoLine(
  ctl: Ctl,
  keys: readonly string[],
  flags: UndoFlags,
  revision: number,
): string {
  return ["quordctl", ...connectionWords(ctl), ...undoWords(keys, flags, revision)].join(" ");
}

function undoWords(args: readonly string[], flags: UndoFlags, revision: number): string[] {
  const open = (["prefix", "from-key"] as const).filter((name) => flags[name]);
  const options = [...open.map((name) => `--${name}`), `--to ${revision - 1}`];
  if (flags["skip-leased"] === false) options.push(WITH_LEASED);
  const keys = args.map(shellWord);
  const looksLikeFlag = args.some((arg) => arg.startsWith("-"));
  const words = looksLikeFlag ? [...options, "--", ...keys] : [...keys, ...options];
  return ["rollback", ...words];
}
