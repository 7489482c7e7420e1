import { isFileRecord, quoteBytes, readableKey } from "../../../common/base/index.ts";
import { boolFlag, uintFlag } from "../../../common/command-line/index.ts";
import { pagesOf, prefixRange } from "../../../client/core/index.ts";
import { badArgs, define } from "../define.ts";
import { keyCount, KeyTree } from "../printers/tree.ts";
import { folderOf, printLines } from "./folders.ts";
import { reader } from "./stored-keys.ts";

/** Without a limit, the output for one key would grow with the square of its slashes. */
const DEPTH_MAX = 100;
/** Pages without values are longer, because for each page etcd counts all remaining keys. */
const PAGE_KEYS = { withValues: 1000, keysOnly: 10_000 };

export const tree = define({
  use: "tree [options] [prefix]",
  long: `
Shows the keys below <prefix>, or all keys, as folders: each slash in a key ends
the name of a folder. Short values stand beside their keys.`,
  example: `
quordctl put shop/db/port 5432
quordctl tree shop/
quordctl tree --depth 1 --keys-only`,
  flags: {
    depth: uintFlag("show this many levels, and count the keys below them", DEPTH_MAX),
    "keys-only": boolFlag("leave the values out"),
  },
  run: async ({ args, context: ctl }, { depth, "keys-only": keysOnly }) => {
    if (args.length > 1) badArgs("tree command takes at most one prefix");
    if (depth < 1 || depth > DEPTH_MAX) badArgs(`--depth must be from 1 to ${DEPTH_MAX}`);
    ctl.requireFormat("simple");
    const read = reader(ctl, await ctl.connect(undefined, { isQuiet: true }));
    const folder = folderOf(args[0] ?? "");
    const pageSize = keysOnly ? PAGE_KEYS.keysOnly : PAGE_KEYS.withValues;
    const pages = pagesOf(prefixRange(folder), { pageSize }, (rest) => read({ ...rest, keysOnly }));
    let count = 0;
    const keys = new KeyTree(readableKey(folder) || ".", depth);
    for await (const pairs of pages) {
      for (const { key, value } of pairs) {
        if (isFileRecord(key)) continue;
        count++;
        keys.add(key.subarray(folder.length), keysOnly ? undefined : value);
      }
    }
    if (count === 0 && folder.length > 0)
      return ctl.err(`No key begins with ${quoteBytes(folder)}.\n`);
    await printLines(ctl, [...keys.lines()]);
    ctl.err(`Revision ${pages.revision}: ${keyCount(count)}\n`);
  },
});
