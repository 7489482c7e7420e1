import { isFileRecord, isProgressRecord } from "../../common/base/index.ts";
import { sleep } from "../../common/timers/index.ts";
import { type Client, Deadline, kv, rangesOf } from "../core/index.ts";
import { covers, rangeOfSelection, type Selection, textPairOf } from "../recipes/index.ts";
import {
  overlayOf,
  recordSelections,
  Reporter,
  selectionOf,
  STAGES_PREFIX,
  stateOf,
  type Under,
  VALUES_PREFIX,
} from "../rollouts/index.ts";

export interface MachineOptions {
  /** As in a report. Undefined stands for an agent with only `report: true`. */
  readonly takesStages: boolean | undefined;
  /** Why a file fails. By default, a file fails if it has the word "bad". */
  readonly failureOf?: (file: string) => string | undefined;
  /** By default, the report outlasts a test. */
  readonly ttlSeconds?: number;
}

/**
 * Follows a key by the rule of stages and reports on it, without a disk or a program. If it follows
 * a folder, its file has the values of all keys, with `+` between them, and `x` for a file record.
 */
export class Machine {
  /** The files that the machine has had, without repetitions. */
  readonly files: string[] = [];
  /** Why the present file has failed. A test may set it. */
  failure: string | undefined;
  /** While it is set, the machine renews its lease, but takes no file and changes no report. */
  isStuck = false;
  /** When the hold has begun, by `performance.now`. A test may set it, as for a failed run. */
  healthySince = 0;
  readonly #stopped = new AbortController();
  readonly #reporter: Reporter;

  constructor(client: Client, name: string, key: string, options: MachineOptions) {
    const { ttlSeconds = 600 } = options;
    this.#reporter = new Reporter(client, { machine: name, ttlSeconds, onError: () => {} });
    const follow = async (): Promise<void> => {
      for (const { signal } = this.#stopped; !signal.aborted; await sleep(100)) {
        const under = await read(client, selectionOf(key)).catch(() => {});
        if (under && !this.isStuck) this.#update(under, name, selectionOf(key), options);
      }
    };
    void follow();
  }

  /** Without `withdraw`, the report stays, as after a crash. */
  stop({ withdraw = false } = {}): Promise<void> {
    this.#stopped.abort();
    return this.#reporter.close({ withdraw });
  }

  #update(under: Under, name: string, selection: Selection, options: MachineOptions): void {
    const { takesStages, failureOf = (file) => (/bad/.test(file) ? "check: bad" : undefined) } =
      options;
    const overlay = overlayOf(under, takesStages ? [selection] : [], name);
    const { assignment, holdMs = 0, ask, problem } = overlay.demandOn([selection]) ?? {};
    const pairs = overlay.under(selection).sort((a, b) => (a.key < b.key ? -1 : 1));
    if (pairs.some((pair) => isProgressRecord(pair.name))) return;
    const file = pairs.map((pair) => (isFileRecord(pair.name) ? "x" : pair.value)).join("+");
    if (file !== this.files.at(-1) && problem === undefined) {
      this.files.push(file);
      this.failure = failureOf(file);
      this.healthySince = performance.now();
    }
    const isStaged = assignment?.kind === "staged";
    const failure = problem ?? this.failure;
    const hasHeld = isStaged && !failure && performance.now() - this.healthySince >= holdMs;
    const evidence = hasHeld ? { heldMs: holdMs, answer: ask } : undefined;
    const keys = [isStaged ? selection : stateOf(selection, pairs)];
    const isFirst = (isStaged && this.files[0] === "") || undefined;
    this.#reporter.set({ name: "file", keys, failure, takesStages, assignment, evidence, isFirst });
  }
}

/** All that a machine may need, at one revision. */
async function read(client: Client, keys: Selection): Promise<Under> {
  const values = [VALUES_PREFIX, STAGES_PREFIX].map((it) => ({ prefix: it + keys.prefix }));
  const success = [keys, ...recordSelections([keys]), ...values].map((one) => ({
    requestRange: rangeOfSelection(one),
  }));
  const { responses } = await client.call(kv.txn, { success }, { deadline: Deadline.in(5000) });
  const stored = rangesOf(responses).flatMap(({ kvs }) => kvs);
  const all = stored.map((it) => Object.assign(textPairOf(it), { modRevision: it.modRevision }));
  const pairs = [...new Map(all.map((pair) => [pair.key, pair])).values()];
  return (one) => pairs.filter(({ name }) => covers(one, { prefix: name, isExact: true }));
}
