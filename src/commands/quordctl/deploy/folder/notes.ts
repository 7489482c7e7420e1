/** What the plan says about the files that are left out. */
import { bytesToAnyText, counted, isFileRecord } from "../../../../common/base/index.ts";
import type { Advice } from "../../../../common/command-line/index.ts";
import type { Read } from "../../../../client/core/index.ts";
import { rangeOfSelection } from "../../../../client/recipes/index.ts";
import { selectionOf } from "../../../../client/rollouts/index.ts";
import { list } from "../../../../client/transfer/index.ts";
import { namesOf } from "../messages.ts";
import type { Task } from "../task.ts";
import type { LeftOut } from "./listing.ts";
import type { Folder } from "./read.ts";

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

/** The keys whose files are left out. Rejects as `read` does. */
export async function keptKeys(read: Read, task: Task, folder: Folder): Promise<string[]> {
  const mayKeep = task.request.prunes || folder.leftOut.length + task.patterns.exclude.length > 0;
  if (!mayKeep || task.path === undefined) return [];
  const readKeys: Read = (request) => read({ ...request, keysOnly: true });
  const { pairs } = await list(readKeys, rangeOfSelection(selectionOf(task.name)));
  const keys = pairs.map(({ key }) => bytesToAnyText(key));
  return keys.filter((key) => !isFileRecord(key) && folder.keeps(key));
}

export function keptAdvice(keys: readonly string[]): Advice | undefined {
  if (keys.length === 0) return undefined;
  return [
    `these keys stay as they are, because their files are ignored or left out: ${namesOf(keys)}`,
    "To deploy an ignored file of this folder, name it in --include. Delete a key that no " +
      "machine needs.",
  ];
}
