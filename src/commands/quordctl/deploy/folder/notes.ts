/** What the plan says about the files that are left out. */
import { counted } from "../../../../common/base/index.ts";
import type { Advice } from "../../../../common/command-line/index.ts";
import { namesOf } from "../messages.ts";
import type { LeftOut } from "./listing.ts";

const TITLES: Readonly<Record<LeftOut["reason"], string>> = {
  ignored: "ignored by Git",
  untracked: "behind a link, and not tracked by Git",
  excluded: "excluded",
  credentials: "the credentials of this command",
  clutter: "made by an editor or a file manager",
};

/** For example `Left out, ignored by Git (1 file, 1 folder): .env, certs/`. */
export function leftOutLines(leftOut: readonly LeftOut[]): string[] {
  return Array.from(
    Map.groupBy(leftOut, ({ reason }) => reason),
    ([reason, entries]) => {
      const paths = entries.map(({ path }) => path);
      const kinds = Map.groupBy(paths, (path) => (path.endsWith("/") ? "folder" : "file"));
      const counts = Array.from(kinds, ([kind, some]) => counted(some.length, kind)).join(", ");
      return `Left out, ${TITLES[reason]} (${counts}): ${namesOf(paths)}`;
    },
  );
}

export function keptAdvice(keys: readonly string[]): Advice | undefined {
  if (keys.length === 0) return undefined;
  return [
    `these keys stay as they are, because their files are ignored or left out: ${namesOf(keys)}`,
    "To deploy an ignored file of this folder, name it in --include. Delete a key that no " +
      "machine needs.",
  ];
}
