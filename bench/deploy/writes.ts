/** Watches all keys, so that it sees what a deployment has made the cluster store. */
import { type Client, prefixRange } from "../../src/client/core/index.ts";
import { Watch } from "../../src/client/recipes/index.ts";
import { decodeReport, machineOf, REPORTS } from "../../src/client/rollouts/report.ts";
import type { api } from "../../src/wire/proto/index.ts";

export class Writes {
  /** The number of values that have the whole file. */
  ofFile = 0;
  /** When each machine had the staged file, by `Date.now()` in that machine. */
  readonly stagedAt = new Map<string, number>();
  /** The revision of the last write that was seen. */
  revision = 0;
  readonly #watch: Watch;
  readonly #file: Buffer;

  private constructor(client: Client, file: string) {
    this.#watch = new Watch(client, prefixRange(Buffer.alloc(0)));
    this.#file = Buffer.from(file);
  }

  /** Resolves when a member has confirmed the watch. */
  static async watch(client: Client, file: string): Promise<Writes> {
    const writes = new Writes(client, file);
    await new Promise<void>((onCreated) => void writes.#follow(onCreated));
    return writes;
  }

  [Symbol.dispose](): void {
    this.#watch.close();
  }

  async #follow(onCreated: () => void): Promise<void> {
    for await (const { created, events } of this.#watch) {
      if (created) onCreated();
      for (const { kv } of events) this.#note(kv);
    }
  }

  #note({ key, value, modRevision }: api.KeyValue): void {
    this.revision = modRevision;
    if (Buffer.from(value).includes(this.#file)) this.ofFile++;
    if (!Buffer.from(key).toString().startsWith(REPORTS.prefix)) return;
    const [report] = decodeReport(value) ?? [];
    if (report?.assignment?.kind === "staged") this.stagedAt.set(machineOf(key), report.since!);
  }
}
