import { EMPTY_BYTES, quoteText } from "../../../common/base/index.ts";
import { boolFlag } from "../../../common/command-line/index.ts";
import { prefixRange } from "../../../client/core/index.ts";
import { badArgs, define } from "../define.ts";
import { keyRange } from "../key-range.ts";
import { changeView, kindOf } from "../printers/key-change.ts";
import { changedKeys, changedPairs } from "./diff-changes.ts";
import { reader } from "./stored-keys.ts";

export const diff = define({
  use: "diff [options] <from>..[to] [key] [range_end]",
  long: `
Compares the keys at revision <from> with those at revision <to>, or at the
latest one. Without <key>, it compares all keys. Revision 1 is the empty store;
revisions before the last compaction are gone.

With --write-out=json, each key that differs is one line of JSON.`,
  example: `
quordctl put app/color red
quordctl put app/color blue
quordctl diff 2..3
quordctl diff 1.. app/ --prefix --keys-only`,
  flags: {
    prefix: boolFlag("compare all keys that begin with <key>"),
    "from-key": boolFlag("compare <key> and all keys behind it, in byte order"),
    "keys-only": boolFlag("leave the values out"),
  },
  run: async ({ args: [revisions, ...keys], context: ctl }, flags) => {
    if (revisions === undefined || keys.length > 2) {
      badArgs("diff command needs two revisions, as in 5..9, and takes a key and a range_end");
    }
    const [from, given] = parseRevisions(revisions);
    const range = keys.length === 0 ? prefixRange(EMPTY_BYTES) : keyRange(keys, flags);
    ctl.requireFormat("simple", "json");
    const read = reader(ctl, await ctl.connect(undefined, { isQuiet: true }));
    const to = given ?? (await read({ key: range.key, countOnly: true })).header!.revision;
    const keysOnly = flags["keys-only"];
    const counts = { added: 0, changed: 0, deleted: 0 };
    for await (const change of (keysOnly ? changedKeys : changedPairs)({ read, range, from, to })) {
      counts[kindOf(change)]++;
      ctl.show(changeView(change, { hex: ctl.flags.hex, keysOnly }));
      await ctl.io.stdout.flushed?.();
    }
    const sums = Object.entries(counts).map(([kind, count]) => `${count} ${kind}`);
    if (ctl.format === "simple") ctl.err(`Revisions ${from}..${to}: ${sums.join(", ")}\n`);
  },
});

/** Reads `5..9` or `5..`. Throws `Exit`. */
function parseRevisions(text: string): [from: number, to: number | undefined] {
  const [, from, to] = /^([1-9]\d{0,15})\.\.([1-9]\d{0,15})?$/.exec(text) ?? [];
  if (from === undefined) {
    badArgs(
      `bad revisions ${quoteText(text)}: expected FROM..TO or FROM.., with numbers from 1 on`,
    );
  }
  return [Number(from), to === undefined ? undefined : Number(to)];
}
