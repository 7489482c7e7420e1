import { sleep } from "../../common/timers/index.ts";
import { type Client, Deadline, kv, rangesOf } from "../core/index.ts";
import {
  assignmentOf,
  decodeStage,
  fileKeyOf,
  recordKeyOf,
  Reporter,
  stateOf,
} from "../rollouts/index.ts";

export interface MachineOptions {
  /** As in a report. Undefined stands for an agent with only `report: true`. */
  readonly takesStages: boolean | undefined;
  /** Why a file fails. By default, a file fails if it has the word "bad". */
  readonly failureOf?: (file: string) => string | undefined;
  /** By default, the report outlasts a test. */
  readonly ttlSeconds?: number;
}

/** Stands for an agent: it follows one key by the rule of stages, and reports on it. */
export class Machine {
  /** The files that the machine has had, without repetitions. */
  readonly files: string[] = [];
  /** Why the present file has failed. A test may set it. */
  failure: string | undefined;
  /** While it is set, the machine renews its lease, but takes no file. */
  isStuck = false;
  readonly #stopped = new AbortController();
  readonly #reporter: Reporter;

  constructor(client: Client, name: string, key: string, options: MachineOptions) {
    const { ttlSeconds = 600 } = options;
    this.#reporter = new Reporter(client, { machine: name, ttlSeconds, onError: () => {} });
    const follow = async (): Promise<void> => {
      for (const { signal } = this.#stopped; !signal.aborted; await sleep(100)) {
        if (!this.isStuck) await this.#update(client, name, key, options).catch(() => {});
      }
    };
    void follow();
  }

  /** Without `withdraw`, the report stays, as after a crash. */
  stop({ withdraw = false } = {}): Promise<void> {
    this.#stopped.abort();
    return this.#reporter.close({ withdraw });
  }

  async #update(client: Client, name: string, key: string, options: MachineOptions): Promise<void> {
    const { takesStages, failureOf = (file) => (/bad/.test(file) ? "check: bad" : undefined) } =
      options;
    const success = [key, recordKeyOf(key), fileKeyOf(key)].map((one) => ({
      requestRange: { key: Buffer.from(one) },
    }));
    const { responses } = await client.call(kv.txn, { success }, { deadline: Deadline.in(5000) });
    const [present, record, staged] = rangesOf(responses).map(({ kvs }) => kvs[0]);
    const stage = takesStages ? record && decodeStage(record.value) : undefined;
    const assignment = assignmentOf(stage, present?.modRevision ?? 0, name);
    const isStaged = assignment?.kind === "staged";
    const file = String(Buffer.from((isStaged ? staged : present)?.value ?? []));
    if (file !== this.files.at(-1)) {
      this.files.push(file);
      this.failure = failureOf(file);
    }
    const selection = { prefix: key, isExact: true };
    const keys = [isStaged ? selection : stateOf(selection, present ? [present] : [])];
    this.#reporter.set({ name: "file", keys, failure: this.failure, takesStages, assignment });
  }
}
