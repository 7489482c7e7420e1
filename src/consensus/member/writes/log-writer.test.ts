import assert from "node:assert/strict";
import { test } from "node:test";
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
