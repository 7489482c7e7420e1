/** Machines that report on a key, and its stage, as agents and `quordctl deploy` would store them. */
import { randomUUID } from "node:crypto";
import {
  encodeStage,
  type FileReport,
  fileKeyOf,
  recordKeyOf,
  sha256Of,
  type Stage,
} from "../../../src/client/rollouts/index.ts";
import { encodeReport } from "../../../src/client/rollouts/report.ts";
import type { Client } from "../../../src/client/sdk/index.ts";

export class TestFleet {
  readonly #client: Client;
  readonly #key: string;
  #lease: ReturnType<Client["lease"]> | undefined;
  #stageId = "";

  constructor(client: Client, key: string) {
    [this.#client, this.#key] = [client, key];
  }

  /** Opens a stage in the place of any other, and resolves with its id. */
  async stage(file: string, batches: Stage["batches"], more: Partial<Stage> = {}): Promise<string> {
    const stage: Stage = {
      id: (this.#stageId = randomUUID()),
      base: (await this.#client.get(this.#key))!.modRevision,
      sha256: sha256Of(Buffer.from(file)),
      openedAt: Date.now() - 185 * 60_000,
      batches,
      returned: [],
      skipped: [],
      pace: { batch: "25%", holdMs: 0, waitMs: 600_000 },
      owner: "test",
      ...more,
    };
    await this.#client.put(fileKeyOf(this.#key), file);
    await this.#client.put(recordKeyOf(this.#key), encodeStage(stage));
    return stage.id;
  }

  /** The machines say that they have the key's present file, or what the stage has asked of them. */
  async report(
    machines: readonly string[],
    kind?: "staged" | "returned",
    more: Partial<FileReport> = {},
  ): Promise<void> {
    const lease = await (this.#lease ??= this.#client.lease({ ttl: 600 }));
    const revision = (await this.#client.get(this.#key))!.modRevision;
    const numbers = kind === "staged" ? {} : { revision, count: 1 };
    const keys = [{ prefix: this.#key, isExact: true, ...numbers }];
    const assignment = kind && { stage: this.#stageId, kind };
    const file = { keys, takesStages: true, assignment, since: Date.now(), ...more };
    const value = encodeReport([{ name: "/etc/shop/app.yaml", ...file }]);
    await Promise.all(
      machines.map((machine) => this.#client.put(`rollout-reports/${machine}/1`, value, { lease })),
    );
  }

  /** Removes the reports, the stage and the key. */
  async close(): Promise<void> {
    await (await this.#lease)?.revoke();
    for (const key of [recordKeyOf(this.#key), fileKeyOf(this.#key), this.#key])
      await this.#client.delete(key);
  }
}
