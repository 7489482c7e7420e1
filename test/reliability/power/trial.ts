import assert from "node:assert/strict";
import { Prng } from "../../../src/common/base/index.ts";
import { type Cut, drawCuts, survivors } from "./block-log.ts";
import { Disk, type FileSystem } from "./disk.ts";
import type { Acknowledged, Recorder, Scenario } from "./scenario.ts";

/** One scenario on one file system. */
export interface Trial {
  readonly scenario: Scenario;
  readonly fileSystem: FileSystem;
  /** The number of cuts, at least 1. */
  readonly count: number;
  readonly seed: number;
}

/**
 * Records the scenario once, checks each cut of the recording, and prints the result. It stops at
 * the first violation, and resolves to the number of cuts that have passed.
 */
export async function runTrial({ scenario, fileSystem, count, seed }: Trial): Promise<number> {
  const name = `${scenario.name} on ${fileSystem.name}`;
  const [disk, random] = [new Disk(fileSystem), new Prng(seed)];
  const timeline = new Timeline(disk);
  const { result: recovery, epochs } = await disk.record(() =>
    scenario.record(timeline).finally(() => timeline.end()),
  );
  const first = epochs.findIndex(({ end }) => end >= timeline.begunAt);
  const last = epochs.findIndex(({ end }) => end >= timeline.endedAt);
  assert.ok(first < last, `${name} has flushed nothing`);
  const { revision, isDone } = timeline.at(epochs[last]!.end);
  assert.ok(revision > 0 || isDone, `${name} has acknowledged nothing`);
  let [passed, persisted] = [0, 0];
  for (const cut of drawCuts(random, { first, last, count })) {
    while (persisted < cut.epoch) disk.persist(epochs[persisted++]!.writes);
    const { writes, end } = epochs[cut.epoch]!;
    const kept = survivors(random, writes, { ...cut, superblock: fileSystem.superblock });
    const violation = await disk.afterCut(kept, () =>
      recovery.check(timeline.at(end)).catch(String),
    );
    if (violation !== undefined) {
      const where = `flush ${cut.epoch - first + 1}, ${describe(cut)}`;
      console.log(`VIOLATION in ${name}, before ${where}: ${violation}`);
      break;
    }
    passed++;
  }
  await recovery.end?.();
  disk.remove();
  console.log(`${name}: ${passed} of ${count} cuts passed, among ${last - first + 1} flushes`);
  return passed;
}

function describe({ keptPercent, pieceBytes }: Cut): string {
  const pieces = pieceBytes === Infinity ? "writes" : `pieces of ${pieceBytes} bytes`;
  return `with ${keptPercent} % of the ${pieces}`;
}

/**
 * Notes events by the size of the disk's log. A busy machine notes an acknowledgement later, which
 * asks less of a cut, and never more.
 */
class Timeline implements Recorder {
  readonly path: string;
  begunAt = 0;
  endedAt = 0;
  readonly #disk: Disk;
  readonly #notes: (Acknowledged & { readonly at: number })[] = [
    { at: 0, revision: 0, compacted: 0, isDone: false },
  ];

  constructor(disk: Disk) {
    this.#disk = disk;
    this.path = disk.path;
  }

  begin(): void {
    this.begunAt = this.#disk.loggedBytes;
  }

  end(): void {
    this.endedAt = this.#disk.loggedBytes;
  }

  acknowledge(news: Partial<Acknowledged>): void {
    this.#notes.push({ ...this.#notes.at(-1)!, ...news, at: this.#disk.loggedBytes });
  }

  at(loggedBytes: number): Acknowledged {
    return this.#notes.findLast(({ at }) => at <= loggedBytes)!;
  }
}
