import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Prng } from "../../../common/base/index.ts";
import type { Ready } from "../../raft/index.ts";
import { LogWriter, type LogWriterOptions } from "./log-writer.ts";

function ignore(): void {}

/** A writer that has begun one write for each size. They end when the test awaits them. */
function writing(sizes: number[]): LogWriter {
  const ports = {
    storage: { append: ignore, setHardState: ignore },
    logSize: { add: ignore },
    log: { append: () => Promise.resolve() },
  };
  const writer = new LogWriter(ports as unknown as LogWriterOptions);
  for (const size of sizes) {
    writer.write(
      { entries: [{ data: new Uint8Array(size) }], mustSync: true } as unknown as Ready,
      ignore,
    );
  }
  return writer;
}

test("the log is far behind while over 4096 writes or 8 MiB wait for the disk", async () => {
  for (const sizes of [Array.from({ length: 4096 }, () => 1), [8 * 1024 * 1024]]) {
    assert.equal(writing(sizes).isFarBehind, false);
    const writer = writing([...sizes, 1]);
    assert.deepEqual([writer.isFarBehind, writer.backlog], [true, sizes.length + 1]);
    await writer.settled();
    assert.deepEqual([writer.isFarBehind, writer.backlog], [false, 0]);
  }
});

test("the number of the oldest write grows as writes become durable", async () => {
  const writer = writing([1, 1]);
  assert.equal(writer.oldestWrite, 0);
  await writer.settled();
  assert.equal(writer.oldestWrite, undefined);
  writer.write({ entries: [], mustSync: true } as unknown as Ready, ignore);
  assert.equal(writer.oldestWrite, 2);
});

test("a new commit index is done at once, but never before an earlier write", async () => {
  const commit = { entries: [], hardState: { commit: 1 }, mustSync: false } as unknown as Ready;
  const writer = writing([1]);
  let done = 0;
  writer.write(commit, () => done++);
  assert.equal(done, 0);
  await writer.settled();
  writer.write(commit, () => done++);
  assert.equal(done, 2);
});

/** A writer whose disk keeps the order of appends. The commit indexes number the Readys. */
function onSlowDisk() {
  const durable = new Set<number>();
  const [appends, installs]: [(() => void)[], (() => void)[]] = [[], []];
  const seen = { overlaps: 0 };
  const queue = (to: (() => void)[], number: number): Promise<void> =>
    new Promise((resolve) => to.push(() => resolve(void durable.add(number))));
  const writer = new LogWriter({
    storage: { append: ignore, setHardState: ignore },
    logSize: { add: ignore },
    log: {
      append: ({ hardState }: Ready) => {
        seen.overlaps += installs.length;
        return queue(appends, hardState?.commit ?? 0);
      },
    },
    events: {
      installSnapshot: () => {
        seen.overlaps += installs.length + appends.length;
        return queue(installs, 0);
      },
    },
  } as unknown as LogWriterOptions);
  return { writer, durable, seen, endOldest: () => (appends.shift() ?? installs.shift())?.() };
}

test("writes end in order and only when durable, and none overlaps a snapshot", async () => {
  const prng = new Prng(1);
  const { writer, durable, seen, endOldest } = onSlowDisk();
  let [begun, ended] = [0, 0];
  while (begun < 300 || writer.isWriting) {
    if (begun < 300 && prng.oneIn(3)) {
      const number = ++begun;
      const kind = (["empty", "entries", "snapshot"] as const)[prng.below(3)];
      const ready = {
        entries: kind === "entries" ? [{ data: new Uint8Array(1) }] : [],
        snapshot: kind === "snapshot" ? {} : undefined,
        hardState: kind === "empty" ? undefined : { commit: number },
        mustSync: kind === "entries",
      };
      writer.write(ready as unknown as Ready, () => {
        assert.equal(number, ++ended);
        assert.ok(kind === "empty" || durable.has(number));
      });
    } else endOldest();
    await nextTurn();
  }
  assert.deepEqual([ended, seen.overlaps], [begun, 0]);
});
