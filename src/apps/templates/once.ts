/** One rendering, for `quord agent --once` and `--dry-run`. */
import { createTwoFilesPatch, FILE_HEADERS_ONLY } from "diff";
import {
  anyTextToBytes,
  bytesToAnyText,
  formatDuration,
  quoteBytes,
  readableText,
} from "../../common/base/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import { sleep } from "../../common/timers/index.ts";
import { runReload } from "../programs/index.ts";
import { type FileState, pathOf } from "../targets/index.ts";
import { Batch, type Readings } from "./batch.ts";
import { type Change, TargetError } from "./group.ts";
import { type Inputs, inputsOf, type Reading, type Sources } from "./inputs.ts";
import type { LoadedTemplate } from "./options.ts";

const POLL_MS = 10;
/** The search for the changed lines takes quadratic time. */
const EDITS_MAX = 2_000;

export interface OnceOptions {
  /** How long to wait for the first read, and for `minKeys` and `minInstances`. */
  readonly timeoutMs: number;
  /** Writes nothing, and runs no command. */
  readonly isDryRun?: boolean | undefined;
  /**
   * Does not run `reload`. Its marker stays, so the next agent runs the command before it reports
   * the file: the program may have been running with the old file.
   */
  readonly skipsReload?: boolean | undefined;
  /** Gets the changes of a dry run, as a unified diff that is safe for a terminal. */
  readonly stdout: { write(text: string): unknown };
  /** Gets the warnings of the rendering. */
  readonly logger: Logger;
  /** Aborting it ends the wait, and kills a running command. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Brings the files of a batch up to date, and runs a pending reload. If some groups fail, the
 * others go on. It then rejects with an error that names the targets and is safe for a terminal.
 */
export async function renderOnce(
  members: readonly LoadedTemplate[],
  from: Sources,
  options: OnceOptions,
): Promise<void> {
  const { isDryRun = false, skipsReload = false, signal, stdout, logger } = options;
  const reading = new AbortController();
  const all = members.map((loaded) => loaded.options);
  const inputs = inputsOf(all, from, { signal: reading.signal, logger }, () => {});
  const batch = new Batch(members, signal);
  const readings = await whenReady(members, inputs, options).finally(() => reading.abort());
  const outcomes = [...(await batch.update(readings, { isDryRun, isOnce: true })).values()];
  const errors: TargetError[] = [];
  for (const outcome of outcomes) {
    if (outcome.kind === "failed") errors.push(outcome.error);
    if (outcome.kind === "done" && isDryRun)
      stdout.write(readableLines(outcome.changes.flatMap(diffsOf).join("")));
  }
  const hasRestored = outcomes.some((it) => it.kind === "failed" && it.changes.length > 0);
  if (!isDryRun && !skipsReload && (errors.length < outcomes.length || hasRestored)) {
    await reload(batch, signal).catch((error: TargetError) => errors.push(error));
  }
  if (errors.length === 0) return;
  throw new Error(
    readableLines(errors.map(({ target, message }) => `${target}: ${message}`).join("\n")),
  );
}

/** Runs a pending reload. Rejects with `TargetError`. */
async function reload(batch: Batch, signal: AbortSignal | undefined): Promise<void> {
  const files = await batch.awaitingReload();
  const first = files[0]?.loaded;
  if (first === undefined) return;
  const settings = files.map(({ loaded }) => loaded.options);
  const failure = await runReload(settings, { signal, masked: (output) => batch.masked(output) });
  if (failure !== undefined) throw new TargetError(first, failure.message);
  await batch.noteReloaded(files);
}

/** Waits for all inputs. Those that are not ready in time count as lacking. */
async function whenReady(
  members: readonly LoadedTemplate[],
  inputs: readonly Inputs[],
  { timeoutMs, signal }: OnceOptions,
): Promise<Readings> {
  const final = (reading: Reading): Reading => {
    if (signal?.aborted) return { kind: "lacking", cause: "canceled" };
    if (isSettled(reading)) return reading;
    const lack = reading.cause ?? "no answer from the cluster";
    const cause = `gave up after ${formatDuration(timeoutMs)}: ${lack}`;
    return { ...reading, kind: "lacking", cause };
  };
  for (const end = performance.now() + timeoutMs; ; await sleep(POLL_MS)) {
    const readings = inputs.map((one) => one.read());
    const isOver = signal?.aborted || performance.now() >= end;
    if (isOver || readings.every(isSettled)) {
      return new Map(members.map((loaded, i) => [loaded, final(readings[i]!)]));
    }
  }
}

/** Nobody waits for the keys of a stage that is being undone. */
function isSettled({ kind, keys, demand }: Reading): boolean {
  return kind === "ready" || (keys !== undefined && demand?.addsKeys === true);
}

function diffsOf({ loaded, place, changes }: Change): string[] {
  if (loaded.options.files)
    return [`${loaded.options.target} differs; a diff would show the secrets of its files\n`];
  const sorted = [...changes].sort(([a], [b]) => (a < b ? -1 : 1));
  return sorted.map(([name, { before, after }]) => diffOf(pathOf(place, name), before, after));
}

function diffOf(path: string, before: FileState, after: FileState): string {
  if (!hasText(before) && !hasText(after))
    return `${path}: ${after.kind === "folder" ? "a new folder" : "the folder goes"}\n`;
  const options = { context: 3, maxEditLength: EDITS_MAX, headerOptions: FILE_HEADERS_ONLY };
  return (
    createTwoFilesPatch(
      hasText(before) ? path : "/dev/null",
      hasText(after) ? path : "/dev/null",
      textOf(before),
      textOf(after),
      headerOf(before),
      headerOf(after),
      options,
    ) ?? `${path}: more than ${EDITS_MAX} lines differ\n`
  );
}

const hasText = ({ kind }: FileState): boolean => kind === "file" || kind === "link";

const textOf = (state: FileState): string =>
  state.kind === "file" ? bytesToAnyText(state.bytes) : "";

/** Mode and owner, for the diff's header in place of the time, so that their changes show too. */
function headerOf(state: FileState): string | undefined {
  if (state.kind === "link") return `a link to ${state.text}`;
  if (state.kind !== "file") return undefined;
  const { mode, uid, gid } = state.permissions;
  const owner = uid === undefined && gid === undefined ? "" : `, owner ${uid ?? ""}:${gid ?? ""}`;
  return `mode ${mode.toString(8).padStart(4, "0")}${owner}`;
}

/** Escapes control characters, and bytes that are not UTF-8. */
function readableLines(text: string): string {
  const escape = (strays: string): string => quoteBytes(anyTextToBytes(strays)).slice(1, -1);
  const readable = (line: string): string => readableText(line).replace(/\p{Surrogate}+/gu, escape);
  return text.split("\n").map(readable).join("\n");
}
