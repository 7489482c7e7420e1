import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryStorage } from "../../raft/index.ts";
import { MemberMetrics } from "../checks/metrics.ts";
import { LogSize } from "./log-size.ts";
import { LogSnapshotter, type LogSnapshotterOptions } from "./log-snapshotter.ts";

const MIB = 1024 * 1024;
const DATA = new Uint8Array(MIB);
const ignore = (): void => {};

/** A log of 20 applied entries of 1 MiB, with a snapshot record at entry 10. */
function fixture(options: object, state: object = {}) {
  const entries = Array.from(
    { length: 20 },
    (_, i) => ({ type: 0, term: 1, index: i + 1, data: DATA }) as const,
  );
  const [storage, logSize] = [new MemoryStorage(), new LogSize()];
  storage.append(entries.map((entry) => ({ ...entry, data: new Uint8Array(1) })));
  for (const entry of entries) logSize.add([entry]);
  const steps: string[] = [];
  const step = (name: string) => new Promise(setImmediate).then(() => void steps.push(name));
  const members = { allKnown: () => [], removedIds: () => [] };
  const snapshotter = new LogSnapshotter({
    state: { appliedIndex: 20, appliedTerm: 1, storedIndex: 20, members, ...state },
    storage,
    logSize,
    node: { status: () => ({ progress: new Map() }) },
    log: {
      saveSnapshot: ({ index }: { index: number }) => step(`record ${index}`),
      release: async (index: number) => steps.push(`release ${index}`),
    },
    committed: () => step("pages").then(() => step("sync")),
    memberId: 1n,
    logger: { info: ignore, debug: ignore },
    time: { now: () => 0 },
    metrics: new MemberMetrics(),
    snapshotIndex: 10,
    snapshotData: () => new Uint8Array(0),
    snapshotEntries: 10,
    snapshotBytes: Infinity,
    snapshotCatchUpEntries: 8,
    snapshotCatchUpBytes: Infinity,
    pages: { durable: { index: 20 } },
    sentSnapshots: { heldIndex: Infinity, releaseLargeHolds: ignore },
    isStopped: () => false,
    spawn: ignore,
    ...options,
  } as unknown as LogSnapshotterOptions);
  return { snapshotter, storage, steps };
}

const WANTED = { wantsSnapshot: true };

/** The options of a leader with one follower, which has the entries up to 4. */
function leading(state: string, next: number, more: object = {}): object {
  const progress = new Map([[2n, { state, match: 4, next }]]);
  return { node: { status: () => ({ progress }) }, ...more };
}

/** `first` is the first entry that stays in memory, if a record is made. */
const TABLE: readonly [string, options: object, state: object, first?: number][] = [
  ["as many entries as the limit", {}, {}],
  ["one entry more", { snapshotEntries: 9 }, {}, 13],
  ["fewer bytes than the limit", { snapshotBytes: 11 * MIB }, {}],
  ["more bytes", { snapshotBytes: 9 * MIB }, {}, 13],
  ["a wish of the state", {}, WANTED, 13],
  ["a wish during the replay of the log", {}, { ...WANTED, storedIndex: 21 }],
  ["a wish of a member that stops", { isStopped: () => true }, WANTED],
  ["a wish with little memory", { snapshotCatchUpBytes: 2.5 * MIB }, WANTED, 19],
  ["an unsendable entry before the last record", { unsendableIndex: 10 }, {}],
  ["an unsendable entry that is applied", { unsendableIndex: 20 }, {}, 21],
  ["an unsendable entry that is not applied", { unsendableIndex: 21 }, {}],
  ["a follower that is being sent old entries", leading("replicate", 12), WANTED, 5],
  ["a follower that was sent all old entries", leading("replicate", 13), WANTED, 13],
  ["a follower that does not answer", leading("probe", 5), WANTED, 13],
  [
    "a follower that lacks more entries than the log may have",
    leading("replicate", 12, { snapshotEntries: 7 }),
    WANTED,
    13,
  ],
  [
    "a follower that lacks more bytes than the log may have",
    leading("replicate", 12, { snapshotBytes: 5 * MIB, snapshotCatchUpBytes: 10 * MIB }),
    WANTED,
    13,
  ],
  [
    "a follower that lacks an unsendable entry",
    leading("replicate", 12, { unsendableIndex: 8 }),
    WANTED,
    9,
  ],
];

for (const [what, options, state, first] of TABLE) {
  test(`${what}: ${first ? "one record is made, after the page file is durable" : "no record is made"}`, async () => {
    const { snapshotter, storage, steps } = fixture(options, state);
    for (let round = 0; round < 2; round++) {
      snapshotter.maybeSave();
      snapshotter.maybeSave();
      await snapshotter.settled();
    }
    assert.deepEqual(
      [snapshotter.snapshotIndex, storage.firstIndex],
      first ? [20, first] : [10, 1],
    );
    if (first) assert.deepEqual(steps, ["pages", "sync", "record 20", "release 20"]);
  });
}
