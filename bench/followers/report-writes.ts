/** Counts the writes of reports with a watch, so that it sees what the cluster has stored. */
import { type Client, prefixRange } from "../../src/client/core/index.ts";
import { Watch } from "../../src/client/recipes/index.ts";
import { api } from "../../src/wire/proto/index.ts";

export class ReportWrites {
  readonly byMachine = new Map<string, number>();
  /** When the last write was seen, by `performance.now()`. */
  lastAt = Number.NaN;
  readonly #watch: Watch;

  private constructor(client: Client) {
    this.#watch = new Watch(client, prefixRange(Buffer.from("rollout-reports/")));
  }

  /** Resolves when a member has confirmed the watch. */
  static async watch(client: Client): Promise<ReportWrites> {
    const writes = new ReportWrites(client);
    await new Promise<void>((onCreated) => void writes.#count(onCreated));
    return writes;
  }

  [Symbol.dispose](): void {
    this.#watch.close();
  }

  async #count(onCreated: () => void): Promise<void> {
    for await (const { created, events } of this.#watch) {
      if (created) onCreated();
      for (const { type, kv } of events) {
        if (type === api.EVENT_TYPE.DELETE) continue;
        const machine = Buffer.from(kv.key).toString().split("/")[1]!;
        this.byMachine.set(machine, (this.byMachine.get(machine) ?? 0) + 1);
        this.lastAt = performance.now();
      }
    }
  }
}
