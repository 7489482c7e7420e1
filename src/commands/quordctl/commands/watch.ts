import { quoteBytes, quoteText } from "../../../common/base/index.ts";
import {
  argBytes,
  boolFlag,
  EXIT,
  Exit,
  FlagSet,
  type FlagValues,
  intFlag,
  UsageError,
  userEnvironment,
} from "../../../common/command-line/index.ts";
import { api, encodeMessage, type Init } from "../../../wire/proto/index.ts";
import type { WatchAnswer, WatchClient } from "../../../client/recipes/index.ts";
import { prefixRange } from "../../../client/core/index.ts";
import { messageJson } from "../../keys/index.ts";
import { runChild } from "../child.ts";
import type { Ctl } from "../ctl.ts";
import { badArgs, define } from "../define.ts";
import { splitArguments } from "../go-scan.ts";
import { keyValueLines } from "../printers/simple.ts";
import { splitWatchArgs, WatchArgsError } from "../watch-args.ts";

const watchFlags = {
  interactive: boolFlag("read lines from standard input: watch ... or progress", false, "i"),
  prefix: boolFlag("watch all keys that begin with the given one"),
  rev: intFlag("begin with the changes of this revision; 0 begins now"),
  "prev-kv": boolFlag("also print what was there before each change"),
  "progress-notify": boolFlag("print the revision now and then while nothing changes"),
} as const;

type WatchFlags = FlagValues<typeof watchFlags>;

export const watch = define({
  use: "watch [options] [key or prefix] [range_end] [--] [exec-command arg1 arg2 ...]",
  long: `
Runs until Ctrl-C. A command after -- is run for each change, which these
variables describe: ETCD_WATCH_EVENT_TYPE, ETCD_WATCH_KEY, ETCD_WATCH_VALUE and
ETCD_WATCH_REVISION.

The variables ETCDCTL_WATCH_KEY and ETCDCTL_WATCH_RANGE_END can name the keys,
in place of arguments.`,
  example: `
quordctl watch config/ --prefix
quordctl watch greeting -- sh -c 'echo "now $ETCD_WATCH_VALUE"'`,
  flags: watchFlags,
  run: async ({ args, argv, context: ctl }, flags) => {
    const fixed = fixedRange(ctl);
    if (flags.interactive) return watchInteractively(ctl, fixed);
    const watchArgv = argv.slice(argv.findIndex((arg) => arg === "watch") + 1);
    const split = orBadArgs(() => splitWatchArgs(watchArgv, args, fixed));
    const watcher = await startWatcher(ctl);
    const request = orBadArgs(() => watchRequest(split.range, flags));
    await printAnswers(ctl, watcher, request, split.command);
    throw new Exit(EXIT.interrupted, "watch is canceled by the server");
  },
});

/**
 * The key and the range end that `ETCDCTL_WATCH_KEY` and `ETCDCTL_WATCH_RANGE_END` name: both, only
 * the key, or neither.
 */
function fixedRange(ctl: Ctl): readonly string[] {
  const key = ctl.variable("ETCDCTL_WATCH_KEY");
  const end = ctl.variable("ETCDCTL_WATCH_RANGE_END");
  if (key === "" && end !== "") {
    badArgs(`ETCDCTL_WATCH_KEY is empty but got ETCDCTL_WATCH_RANGE_END=${quoteText(end)}`);
  }
  return [key, end].filter((text) => text !== "");
}

async function startWatcher(ctl: Ctl): Promise<WatchClient> {
  const client = await ctl.connect();
  const { WatchClient } = await import("../../../client/recipes/index.ts");
  return new WatchClient(client, { endsWithoutLeader: true });
}

function orBadArgs<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (error instanceof WatchArgsError) return badArgs(error.message);
    throw error;
  }
}

/**
 * Builds the request for `[key]` or `[key, range_end]`. Throws `WatchArgsError` if there is no key,
 * or if a range end comes with `--prefix`.
 */
function watchRequest(range: readonly string[], flags: WatchFlags): Init<api.WatchCreateRequest> {
  if (range.length === 0) throw new WatchArgsError("bad number of arguments");
  if (range.length === 2 && flags.prefix) {
    throw new WatchArgsError("`range_end` and `--prefix` are mutually exclusive");
  }
  const key = argBytes(range[0]!);
  const end = range.length === 2 ? { rangeEnd: argBytes(range[1]!) } : {};
  return {
    key,
    ...end,
    ...(flags.prefix ? prefixRange(key) : {}),
    startRevision: flags.rev,
    prevKv: flags["prev-kv"],
    progressNotify: flags["progress-notify"],
  };
}

/** Each line of standard input starts another watch, or asks for the progress of all watches. */
async function watchInteractively(ctl: Ctl, fixed: readonly string[]): Promise<void> {
  const watcher = await startWatcher(ctl);
  const { lines } = ctl;
  for (let line = await lines.next(); line !== undefined; line = await lines.next()) {
    const words = splitArguments(line);
    if (words === undefined) throw new Exit(EXIT.invalidInput, "invalid syntax");
    if (words.length === 0) {
      ctl.err(`Invalid command: ${line} (watch and progress supported)\n`);
    } else if (words[0] === "progress") watcher.requestProgress();
    else if (words[0] !== "watch") ctl.err(`Invalid command ${line} (only support watch)\n`);
    else if (words.length < 2 && fixed.length === 0) {
      ctl.err(`Invalid command ${line} (command type or key is not provided)\n`);
    } else startFromLine(ctl, watcher, line, words.slice(1), fixed);
  }
  throw new Exit(EXIT.invalidInput, "error reading watch request line: EOF");
}

function startFromLine(
  ctl: Ctl,
  watcher: WatchClient,
  line: string,
  words: readonly string[],
  fixed: readonly string[],
): void {
  const flags = new FlagSet(watchFlags);
  const split = orBadArgs(() => {
    parseOrRefuse(flags, words);
    return splitWatchArgs(words, flags.args, fixed);
  });
  try {
    const request = watchRequest(split.range, flags.values as WatchFlags);
    void printAnswers(ctl, watcher, request, split.command);
  } catch (error) {
    if (!(error instanceof WatchArgsError)) throw error;
    ctl.err(`Invalid command ${line} (${error.message})\n`);
  }
}

function parseOrRefuse(flags: FlagSet, words: readonly string[]): void {
  try {
    flags.parse(words);
  } catch (error) {
    throw error instanceof UsageError ? new WatchArgsError(error.message) : error;
  }
}

async function printAnswers(
  ctl: Ctl,
  watcher: WatchClient,
  request: Init<api.WatchCreateRequest>,
  command: readonly string[],
): Promise<void> {
  for await (const answer of watcher.watch(request)) {
    if (answer.error !== undefined) {
      ctl.err(`watch was canceled (${answer.error})\n`);
      ctl.narrator?.noteError(answer.error);
    }
    if (isProgress(answer)) ctl.out(`progress notify: ${answer.header?.revision}\n`);
    showAnswer(ctl, answer);
    if (command.length > 0) {
      for (const event of answer.events) await runForEvent(ctl, command, answer, event);
    }
  }
}

function isProgress(answer: WatchAnswer): boolean {
  const { events, canceled, created, compactRevision, header } = answer;
  return (
    events.length === 0 && !canceled && !created && compactRevision === 0 && !!header?.revision
  );
}

const EVENT_NAMES = ["PUT", "DELETE"] as const;
const typeOf = (event: api.Event) => EVENT_NAMES[event.type] ?? String(event.type);

function showAnswer(ctl: Ctl, answer: WatchAnswer): void {
  const style = { hex: ctl.flags.hex };
  ctl.show({
    simple: (page) => {
      for (const event of answer.events) {
        page.line(typeOf(event));
        if (event.prevKv !== undefined) keyValueLines(page, event.prevKv, style);
        if (event.kv !== undefined) keyValueLines(page, event.kv, style);
      }
    },
    fields: (lines) => {
      lines.header(answer.header);
      for (const event of answer.events) {
        lines.add("Type", typeOf(event));
        if (event.prevKv !== undefined) lines.keyValue("Prev", event.prevKv);
        if (event.kv !== undefined) lines.keyValue("", event.kv);
      }
    },
    json: () => watchJson(answer),
    protobuf: () => {
      const { header, events, compactRevision, canceled, created } = answer;
      const shown = { events, compactRevision, canceled, created };
      return encodeMessage(api.WatchResponse, header === undefined ? shown : { header, ...shown });
    },
  });
}

/**
 * The JSON of a watch response. Its fields are capitalized, because etcdctl prints a Go struct that
 * has no JSON tags.
 */
function watchJson(answer: WatchAnswer): unknown {
  return {
    Header: answer.header === undefined ? null : messageJson(api.ResponseHeader, answer.header),
    Events: answer.events.length === 0 ? null : answer.events.map((e) => messageJson(api.Event, e)),
    CompactRevision: answer.compactRevision,
    Canceled: answer.canceled,
    Created: answer.created,
    CancelReason: answer.cancelReason,
  };
}

/**
 * Runs the user's command with the event in its environment. Throws `Exit` if the command fails.
 */
async function runForEvent(
  ctl: Ctl,
  command: readonly string[],
  answer: WatchAnswer,
  event: api.Event,
): Promise<void> {
  const empty = new Uint8Array(0);
  const env = {
    ...userEnvironment(process.env),
    ETCD_WATCH_REVISION: String(answer.header?.revision ?? 0),
    ETCD_WATCH_EVENT_TYPE: quoteText(typeOf(event)),
    ETCD_WATCH_KEY: quoteBytes(event.kv?.key ?? empty),
    ETCD_WATCH_VALUE: quoteBytes(event.kv?.value ?? empty),
  };
  const failure = await runChild(command, env);
  if (failure === undefined) return;
  ctl.err(`command [${command.map(quoteText).join(" ")}] error (${failure.why})\n`);
  throw new Exit(EXIT.error);
}
