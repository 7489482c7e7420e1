/** Words why a folder is refused. `folder` is its path, as the user has typed it. */
import { basename, join } from "node:path";
import { quoteText } from "../../../../common/base/index.ts";
import type { Advice } from "../../../../common/command-line/index.ts";
import { flagFor, linesFor } from "../patterns.ts";
import type { Listing, Problem } from "./listing.ts";

/** Git users keep a folder for a build's output with such a file. */
const KEEPS_A_FOLDER = /^\.git(?:ignore|keep)$/;

export function problemsAdvice(folder: string, problems: readonly Problem[]): Advice {
  const lines = problems.map(({ path, what }) => `${quoteText(join(folder, path))} ${what}`);
  const ways = new Map(problems.map(({ ways = [] }) => [ways.join(), ways]));
  const paths = problems.map(({ path }) => path);
  return [
    ...linesFor(lines),
    `Nothing was deployed. If the machines can do without that, add ${flagFor("exclude", paths)}`,
    ...[...ways.values()].flat(),
  ];
}

/** With `--prune`, a checkout or a build that has failed would delete all keys. */
export function emptinessAdvice(folder: string, { files, leftOut }: Listing): Advice | undefined {
  const left = new Set(leftOut.map(({ path }) => path));
  const taken = files.filter(({ path }) => !left.has(path));
  if (taken.some(({ path }) => !KEEPS_A_FOLDER.test(basename(path)))) return undefined;
  if (leftOut.some(({ reason }) => reason === "ignored")) {
    const what = `${quoteText(folder)} has no file but those that Git ignores`;
    return [what, "If those are meant, as with the output of a build, add --include='*'"];
  }
  return [`${quoteText(folder)} has no file`, "Check the command that should have filled it."];
}
