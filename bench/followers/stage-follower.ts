/** Causes the load of an agent that takes stages. It has no file, and nothing to reload. */
import { type Client, Deadline, kv } from "../../src/client/core/index.ts";
import type { PrefixCopy, Selection } from "../../src/client/recipes/index.ts";
import {
  assignmentOf,
  decodeStage,
  fileKeyOf,
  type FileReport,
  recordKeyOf,
  type Reporter,
} from "../../src/client/rollouts/index.ts";
import { SerialQueue } from "../../src/common/base/index.ts";
import { eventually } from "../../test/lib/until.ts";

const READ_MS = 60_000;

/** The machines share one process. If a whole batch read at once, none could renew its lease. */
const reads = new SerialQueue();

export class StageFollower {
  readonly record: Selection;
  readonly #client: Client;
  readonly #key: string;
  readonly #machine: string;
  /** The read of the staged file. A machine meets only one stage. */
  #read: Promise<unknown> | undefined;
  #changes = 0;

  constructor(client: Client, key: string, machine: string) {
    [this.#client, this.#key, this.#machine] = [client, key, machine];
    this.record = { prefix: recordKeyOf(key), isExact: true };
  }

  /** Reports the key's file as in `ofKey`, or else reads the staged file and reports that. */
  async follow(copy: PrefixCopy, ofKey: FileReport, reporter: Reporter): Promise<void> {
    const [change, { sameHistory }] = [++this.#changes, copy];
    const [record] = copy.under(this.record);
    const stage = record && decodeStage(Buffer.from(record.value));
    const assignment = assignmentOf(stage, ofKey.keys[0]!.revision!, this.#machine);
    let { keys } = ofKey;
    if (assignment?.kind === "staged") {
      await (this.#read ??= reads.run(() => eventually(() => this.#readFile())));
      keys = [{ prefix: this.#key, isExact: true }];
    }
    if (change !== this.#changes) return;
    reporter.set({ ...ofKey, keys, takesStages: true, assignment }, sameHistory);
  }

  async #readFile(): Promise<void> {
    const key = Buffer.from(fileKeyOf(this.#key));
    await this.#client.call(kv.range, { key }, { deadline: Deadline.in(READ_MS) });
  }
}
