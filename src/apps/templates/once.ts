/** One rendering, for `quord agent --once` and `--dry-run`. */
import { createTwoFilesPatch, FILE_HEADERS_ONLY } from "diff";
import { bytesToText, formatDuration, readableText } from "../../common/base/index.ts";
import { sleep } from "../../common/timers/index.ts";
import { Inputs, type Sources } from "./inputs.ts";
import type { LoadedTemplate } from "./options.ts";
import { causeOf, type Change, Target } from "./target.ts";
import type { Snapshot } from "./variables.ts";

const POLL_MS = 10;
/** The search for the changed lines takes quadratic time. */
const EDITS_MAX = 2_000;

export interface OnceOptions {
  /** How long to wait for the first read, and for `minKeys` and `minInstances`. */
  readonly timeoutMs: number;
  /** Writes nothing, and runs no command. */
  readonly isDryRun?: boolean | undefined;
  /** Ends the wait, and kills a command that runs. */
  readonly signal?: AbortSignal | undefined;
}

export interface Rendered {
  /** Whether the file was replaced; in a dry run, whether it would be. */
  readonly isChanged: boolean;
  /** In a dry run, the change as a unified diff that is safe for a terminal. Otherwise "". */
  readonly diff: string;
}

/**
 * Brings the file up to date, and runs a reload that is owed. Rejects at the first failure, with an
 * error that names the target and is safe for a terminal.
 */
export async function renderOnce(
  loaded: LoadedTemplate,
  from: Sources,
  options: OnceOptions,
): Promise<Rendered> {
  const { isDryRun, signal } = options;
  const reading = new AbortController();
  const inputs = new Inputs(loaded.options, from, reading.signal, () => {});
  const target = new Target(loaded, signal);
  try {
    const snapshot = await snapshotOf(inputs, options).finally(() => reading.abort());
    const change = await target.changeTo(await loaded.template.render(snapshot));
    const isChanged = change !== undefined;
    if (isDryRun) return { isChanged, diff: isChanged ? readableLines(diffOf(change)) : "" };
    if (isChanged) await target.replace(change);
    await target.reload();
    return { isChanged, diff: "" };
  } catch (error) {
    throw new Error(readableLines(`${loaded.options.target}: ${causeOf(error)}`), { cause: error });
  }
}

async function snapshotOf(inputs: Inputs, { timeoutMs, signal }: OnceOptions): Promise<Snapshot> {
  for (const end = performance.now() + timeoutMs; ; await sleep(POLL_MS)) {
    if (signal?.aborted) throw new Error("canceled");
    const reading = inputs.read();
    if (reading.kind === "ready") return reading.snapshot;
    if (performance.now() < end) continue;
    const cause = reading.kind === "lacking" ? reading.cause : "no answer from the cluster";
    throw new Error(`gave up after ${formatDuration(timeoutMs)}: ${cause}`);
  }
}

function diffOf({ path, before, after }: Change): string {
  const [from, to] = [before, after].map((state) => (state ? bytesToText(state.bytes) : ""));
  const [old, next] = [before, after].map((state) => state && accessOf(state));
  const options = { context: 3, maxEditLength: EDITS_MAX, headerOptions: FILE_HEADERS_ONLY };
  return (
    createTwoFilesPatch(before ? path : "/dev/null", path, from!, to!, old, next, options) ??
    `${path}: more than ${EDITS_MAX} lines differ\n`
  );
}

/** A diff has it where `diff -u` has the time, so a change of mode or owner alone shows, too. */
function accessOf({ mode, uid, gid }: Change["after"]): string {
  const owner = uid === undefined && gid === undefined ? "" : `, owner ${uid ?? ""}:${gid ?? ""}`;
  return `mode ${mode.toString(8).padStart(4, "0")}${owner}`;
}

function readableLines(text: string): string {
  return text.split("\n").map(readableText).join("\n");
}
