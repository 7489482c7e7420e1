/** The form of `diff` that compares two folders. */
import {
  bytesToAnyText,
  executableFileOf,
  fileOfRecord,
  quoteBytes,
  readableKey,
} from "../../../common/base/index.ts";
import { PointError, parsePoint } from "../../../common/points/index.ts";
import { prefixRange } from "../../../client/core/index.ts";
import { kindOf } from "../../../client/history/index.ts";
import { compareFolders, readFolders } from "../../../client/transfer/index.ts";
import { changeJson, pointOf, valueDiff } from "../../changes/index.ts";
import type { Ctl } from "../ctl.ts";
import { badArgs, refuseEmpty } from "../define.ts";
import { revisionOf } from "../points.ts";
import { folderOf } from "./folders.ts";
import { reader } from "./stored-keys.ts";

/**
 * Whether the first argument of `diff` is a folder. No revision or time ends with a slash. Without
 * the slash, a single revision or time is no folder, so that `diff 5 9` is answered with `5..9`.
 */
export function isFolder(text: string): boolean {
  if (text.endsWith("/")) return true;
  if (text === "" || text.includes("..")) return false;
  try {
    parsePoint(text);
    return false;
  } catch (error) {
    if (!(error instanceof PointError)) throw error;
    return true;
  }
}

export async function diffFolders(
  ctl: Ctl,
  args: readonly string[],
  flags: { readonly at: string; readonly "from-key": boolean; readonly "keys-only": boolean },
): Promise<void> {
  if (args.length !== 2 || args.includes("")) {
    badArgs("diff command needs two folders, as in staging/ production/, or revisions, as in 5..9");
  }
  if (flags["from-key"]) badArgs("--from-key is for revisions, and not for two folders");
  refuseEmpty(ctl, { at: flags.at });
  const point = flags.at ? pointOf(flags.at) : undefined;
  ctl.requireFormat("simple", "json");
  const client = await ctl.connect(undefined, { isQuiet: true });
  const { revision, from, to } = await readFolders(reader(ctl, client), {
    from: folderOf(args[0]!),
    to: folderOf(args[1]!),
    revision: point ? await revisionOf(ctl, client, point, prefixRange(folderOf(args[0]!))) : 0,
  });
  const { differences, equal } = await compareFolders(from, to);
  const words = {
    changed: "different",
    deleted: `only in ${readableKey(from.prefix)}`,
    added: `only in ${readableKey(to.prefix)}`,
  };
  const keysOnly = flags["keys-only"];
  const counts = { changed: 0, deleted: 0, added: 0 };
  for (const difference of differences) {
    const { name } = difference;
    counts[kindOf(difference)]++;
    ctl.show({
      simple: (page) => {
        const where = words[kindOf(difference)];
        if (executableFileOf(bytesToAnyText(name)) !== undefined)
          return page.line(readableKey(fileOfRecord(name)!), `  (executable ${where})`);
        page.line(readableKey(name) || '""', `  (${where})`);
        if (keysOnly) return;
        for (const line of valueDiff(difference, ctl.flags.hex)) page.line(`  ${line}`);
      },
      json: () => ({ name, ...changeJson(difference, { keysOnly }) }),
    });
    await ctl.io.stdout.flushed?.();
  }
  for (const { prefix, pairs } of [from, to]) {
    if (pairs.length === 0) ctl.err(`Warning: no key begins with ${quoteBytes(prefix)}.\n`);
  }
  const kinds = ["changed", "deleted", "added"] as const;
  const sums = kinds.map((kind) => `${counts[kind]} ${words[kind]}`).join(", ");
  if (ctl.format === "simple") ctl.err(`Revision ${revision}: ${sums}, ${equal} equal\n`);
}
