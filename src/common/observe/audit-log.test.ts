import assert from "node:assert/strict";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { AuditLog, openAuditLog } from "./audit-log.ts";
import { FileSink, PlainFile } from "./file-sink.ts";

const dir = mkdtempSync(join(tmpdir(), "audit-log-"));
after(() => rmSync(dir, { recursive: true }));

const countLines = (path: string): number => readFileSync(path, "utf8").split("\n").length - 1;

test("a disk that hangs costs another output no line, and does not hold the stop", async (t) => {
  const path = join(dir, "healthy");
  const fd = openSync(path, "a");
  t.after(() => closeSync(fd));
  const hanging = {
    path: "hanging",
    lastFd: () => fd,
    makeSpace: () => new Promise<never>(() => {}),
  };
  const log = new AuditLog([new FileSink(hanging), new FileSink(new PlainFile(path, fd))]);
  const key = "k".repeat(1024 * 1024);
  for (let lines = 1; lines <= 10; lines++) {
    log.write({ key });
    while (statSync(path).size < lines * key.length) await nextTurn();
  }
  // One line is with the disk, and seven fit into the queue.
  assert.equal(log.dropped, 2);
  assert.deepEqual([await log.close(), countLines(path)], [10, 10]);
});

test("a process that exits without a stop still writes the lines that wait", async () => {
  const path = join(dir, "last");
  const log = openAuditLog(path, undefined);
  for (const key of "abc") log.write({ key });
  log.flush();
  assert.equal(countLines(path), 3);
  assert.deepEqual([await log.close(), countLines(path)], [0, 3]);
});
