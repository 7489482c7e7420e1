/** One rendering, for `quord agent --once` and `--dry-run`. */
import { createTwoFilesPatch, FILE_HEADERS_ONLY } from "diff";
import { bytesToText, formatDuration, readableText } from "../../common/base/index.ts";
import { sleep } from "../../common/timers/index.ts";
import { Group, TargetError } from "./group.ts";
import { type Inputs, inputsOf, type Reading, type Sources } from "./inputs.ts";
import type { LoadedTemplate } from "./options.ts";
import type { Change } from "./target.ts";

const POLL_MS = 10;
/** The search for the changed lines takes quadratic time. */
const EDITS_MAX = 2_000;

export interface OnceOptions {
  /** How long to wait for the first read, and for `minKeys` and `minInstances`. */
  readonly timeoutMs: number;
  /** Writes nothing, and runs no command. */
  readonly isDryRun?: boolean | undefined;
  /** Aborting it ends the wait, and kills a running command. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Brings the files of a group up to date, and runs a pending reload. Rejects at the first failure,
 * with an error that names the target and is safe for a terminal. A dry run resolves with the
 * changes as a unified diff, which is also safe; any other run resolves with "".
 */
export async function renderOnce(
  members: readonly LoadedTemplate[],
  from: Sources,
  options: OnceOptions,
): Promise<string> {
  const { isDryRun, signal } = options;
  const reading = new AbortController();
  const all = members.map((loaded) => loaded.options);
  const inputs = inputsOf(all, from, reading.signal, () => {});
  const group = new Group(members, signal);
  try {
    if (!isDryRun) await group.recover();
    const readings = await whenReady(members, inputs, options);
    reading.abort();
    const changes = await group.changesFor(readings);
    if (isDryRun) return readableLines(changes.map(diffOf).join(""));
    if (changes.length > 0) await group.replace(changes);
    await group.reload();
    return "";
  } catch (error) {
    reading.abort();
    const { target, message } = error as TargetError;
    throw new Error(readableLines(`${target}: ${message}`), { cause: error });
  }
}

async function whenReady(
  members: readonly LoadedTemplate[],
  inputs: readonly Inputs[],
  { timeoutMs, signal }: OnceOptions,
): Promise<Reading[]> {
  for (const end = performance.now() + timeoutMs; ; await sleep(POLL_MS)) {
    if (signal?.aborted) throw new TargetError(members[0]!, "canceled");
    const readings = inputs.map((one) => one.read());
    const late = readings.findIndex(({ kind }) => kind !== "ready");
    if (late < 0) return readings;
    if (performance.now() < end) continue;
    const cause = readings[late]!.cause ?? "no answer from the cluster";
    throw new TargetError(members[late]!, `gave up after ${formatDuration(timeoutMs)}: ${cause}`);
  }
}

function diffOf({ loaded, path, before, after }: Change): string {
  if (loaded.options.files) return `${path} differs; a diff would show the secrets of its files\n`;
  const [from, to] = [before, after].map((state) => (state ? bytesToText(state.bytes) : ""));
  const [old, next] = [before, after].map((state) => state && accessOf(state));
  const options = { context: 3, maxEditLength: EDITS_MAX, headerOptions: FILE_HEADERS_ONLY };
  return (
    createTwoFilesPatch(before ? path : "/dev/null", path, from!, to!, old, next, options) ??
    `${path}: more than ${EDITS_MAX} lines differ\n`
  );
}

/** Mode and owner, for the diff's header in place of the time, so that their changes show too. */
function accessOf({ mode, uid, gid }: Change["after"]): string {
  const owner = uid === undefined && gid === undefined ? "" : `, owner ${uid ?? ""}:${gid ?? ""}`;
  return `mode ${mode.toString(8).padStart(4, "0")}${owner}`;
}

function readableLines(text: string): string {
  return text.split("\n").map(readableText).join("\n");
}
