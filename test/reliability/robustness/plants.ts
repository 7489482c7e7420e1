/** Bugs that the suite must find. Each does harm only together with the scenario's fault. */
import { type Plant, plant } from "../sim/planted/plant.ts";
import { PLANTS } from "../sim/planted/plants.ts";

export interface RobustnessPlant extends Plant {
  readonly scenario: string;
  /** What the suite must say. A failure for another reason does not count. */
  readonly finding: string;
}

export const ROBUSTNESS_PLANTS: readonly RobustnessPlant[] = [
  {
    ...plant(
      "answer-before-write",
      "a write is answered before the log has it (etcd #14370)",
      "storage/disk/wal-files.ts",
      "const jobs = this.#queue;",
      `for (const job of this.#queue) job.done.resolve();
      await new Promise((resolve) => setTimeout(resolve, 5));
      const jobs = this.#queue;`,
    ),
    scenario: "quord/Issue14370",
    finding: "Linearization illegal",
  },
  {
    ...PLANTS.find(({ name }) => name === "watch-skips-at-resync")!,
    scenario: "quord/Issue17529",
    finding: "Watch validation failed",
  },
];
