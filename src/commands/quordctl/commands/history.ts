import { EMPTY_BYTES } from "../../../common/base/index.ts";
import { boolFlag, EXIT, Exit, intFlag, stringFlag } from "../../../common/command-line/index.ts";
import { describeTime, type Point, shownZone } from "../../../common/points/index.ts";
import { prefixRange, StatusError } from "../../../client/core/index.ts";
import {
  type ChangesPage,
  type ChangesQuery,
  changePages,
  type Source,
  timeOf,
} from "../../../client/history/index.ts";
import type { Ctl } from "../ctl.ts";
import { badArgs, define, refuseEmpty } from "../define.ts";
import { keyRange } from "../key-range.ts";
import { historyOf, pointOf, reasonOf, revisionOf } from "../points.ts";
import { HistoryPrinter } from "../printers/history.ts";

const NO_TIMES = "Times and authors are unknown: the server is etcd, or an older quord.\n";

export const history = define({
  use: "history [options] [key] [range_end]",
  long: `
Lists the changes of keys, newest first: when, by whom, and what. Without <key>,
it lists the changes of all keys. A compaction removes the older ones.

--since and --until take a revision or a time: 42, 10:05, '15m ago',
'2026-03-01 10:05' or RFC 3339. etcd knows neither times nor authors.

With --write-out=json, each change is one line of JSON.`,
  example: `
quordctl put app/color red
quordctl put app/color blue
quordctl history app/color
quordctl history app/ --prefix --since '15m ago' --keys-only`,
  flags: {
    prefix: boolFlag("list the changes of all keys that begin with <key>"),
    "from-key": boolFlag("list the changes of <key> and all keys behind it, in byte order"),
    since: stringFlag("only changes after this revision, or from this time on"),
    until: stringFlag("only changes up to this revision or time"),
    by: stringFlag("only changes by this user"),
    limit: intFlag("print at most this many changes; 0 prints all"),
    "keys-only": boolFlag("leave the values out"),
  },
  run: async ({ args, context: ctl }, flags) => {
    if (args.length > 2) badArgs("history command takes a key and a range_end");
    if (flags.limit < 0) badArgs("--limit must not be negative");
    refuseEmpty(ctl, { since: flags.since, until: flags.until, by: flags.by });
    const range = args.length === 0 ? prefixRange(EMPTY_BYTES) : keyRange(args, flags);
    const [since, end] = [flags.since, flags.until].map((text) =>
      text ? pointOf(text) : undefined,
    );
    ctl.requireFormat("simple", "json");
    const client = await ctl.connect(undefined, { isQuiet: true });
    if (since?.kind === "time") ctl.err(`Since ${describeTime(since.timeMs, since.zone)}\n`);
    const query: ChangesQuery = {
      range,
      since,
      until: end && (await revisionOf(ctl, client, end)),
      author: flags.by,
      limit: flags.limit || Infinity,
      keysOnly: flags["keys-only"],
      prevKv: ctl.format === "json" || !flags["keys-only"],
    };
    try {
      await showHistory(ctl, historyOf(ctl, client), query);
    } catch (error) {
      throw error instanceof StatusError ? new Exit(EXIT.error, reasonOf(error)) : error;
    }
  },
});

async function showHistory(ctl: Ctl, source: Source, query: ChangesQuery): Promise<void> {
  const style = { hex: ctl.flags.hex, keysOnly: query.keysOnly === true, zone: shownZone() };
  const printer = new HistoryPrinter(style);
  let last: ChangesPage | undefined;
  let count = 0;
  for await (const page of changePages(source, query)) {
    if (!page.hasTimes && last?.hasTimes !== false) ctl.err(NO_TIMES);
    for (const change of page.changes) {
      ctl.show(printer.view(change));
      await ctl.io.stdout.flushed?.();
    }
    count += page.changes.length;
    last = page;
  }
  const { cursor, compactRevision } = last!;
  if (count === 0 && ctl.format === "simple") ctl.err("No change was found.\n");
  if (cursor === undefined && (await isCut(source, query.since, compactRevision))) {
    ctl.err(`Up to revision ${compactRevision}, a compaction has left only the last values.\n`);
  }
}

/** Whether a compaction may have removed changes that were asked for. */
async function isCut(source: Source, since: Point | undefined, compacted: number) {
  if (compacted <= 0 || since === undefined) return compacted > 0;
  if (since.kind === "revision") return since.revision < compacted;
  const timeMs = await timeOf(source, compacted);
  return timeMs === 0 || timeMs >= since.timeMs;
}
