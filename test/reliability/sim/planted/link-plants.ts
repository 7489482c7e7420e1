/** Each of these bugs wastes a narrow link, so that a member catches up late or never. */
import { type Plant, plant } from "./plant.ts";

export const LINK_PLANTS: readonly Plant[] = [
  plant(
    "probe-repeated",
    "each answer to a heartbeat repeats the entries of a probe, as in etcd's raft",
    "server/data-dir/raft-node.ts",
    "repeatsProbesEmpty: true",
    "repeatsProbesEmpty: false",
  ),
  plant(
    "probe-never-repeated",
    "a lost probe is not repeated",
    "consensus/raft/leader.ts",
    "repeatProbe(raft, m.from, progress);",
    "",
  ),
  plant(
    "offers-without-pause",
    "each answer to a heartbeat offers a refused snapshot again",
    "consensus/member/storage/sent-snapshots.ts",
    "void this.#failAfter(to, ms);",
    "this.#options.failed(to);",
  ),
  plant(
    "log-cut-under-follower",
    "a snapshot record drops the entries that a follower is about to be sent",
    "consensus/member/storage/log-snapshotter.ts",
    "Math.min(usual, ...this.#matchesOfCatchingUp(usual))",
    "usual",
  ),
];

export const LINK_PLANT_TESTS: Readonly<Record<string, string>> = Object.fromEntries(
  LINK_PLANTS.map(({ name }) => [name, "test/reliability/sim/scripted/narrow-links.test.ts"]),
);
