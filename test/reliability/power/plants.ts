import { type Plant, plant } from "../sim/planted/plant.ts";
import { PLANTS } from "../sim/planted/plants.ts";

/** The log's sync, and each of the two syncs of a commit, taken out. */
export const POWER_PLANTS: readonly Plant[] = [
  ...PLANTS.filter(({ name }) => name === "log-not-synced" || name === "meta-before-pages"),
  plant(
    "meta-not-synced",
    "a commit counts while its meta page is not durable",
    "storage/disk/page-file.ts",
    "commit.meta.page * this.#pageSize);\n      await this.#sync();",
    "commit.meta.page * this.#pageSize);",
  ),
];
