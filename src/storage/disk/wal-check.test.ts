import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { EMPTY_CONF_STATE } from "../../wire/proto/index.ts";
import { WalError } from "../wal/index.ts";
import { nodeFileIo } from "./file-io.ts";
import { createWal, type WalFiles } from "./wal-files.ts";
import { readWal } from "./wal-reader.ts";

const root = mkdtempSync(join(tmpdir(), "wal-check-"));
after(() => rmSync(root, { recursive: true }));

function newWal(name: string, segmentsKept: number): Promise<WalFiles> {
  const options = { directory: join(root, name), segmentBytes: 1024, warn: assert.fail };
  return createWal({ ...options, segmentsKept }, { nodeId: 7n, clusterId: 8n });
}

function append(wal: WalFiles, index: number): Promise<void> {
  const entries = [{ term: 1, index, type: 0 as const, data: Buffer.alloc(100, index) }];
  return wal.append({ entries, hardState: { term: 1, vote: 7n, commit: index }, mustSync: true });
}

async function release(wal: WalFiles, index: number): Promise<void> {
  await wal.saveSnapshot({ index, term: 1, confState: EMPTY_CONF_STATE });
  await wal.release(index);
}

test("a log that grows, is cut into segments and is released never looks damaged", async () => {
  const wal = await newWal("growing", 1);
  const state = { isWriting: true, bytes: 0 };
  const checking = (async () => {
    while (state.isWriting) for await (const bytes of wal.check()) state.bytes += bytes;
  })();
  for (let index = 1; index <= 200; index++) {
    await append(wal, index);
    if (index % 30 === 0) await release(wal, index);
  }
  state.isWriting = false;
  await checking;
  assert.ok(state.bytes > 0);
  await wal.close();
});

test("damage is found in each segment that a start needs, and in no other", async () => {
  const wal = await newWal("damaged", 0);
  for (let index = 1; index <= 24; index++) await append(wal, index);
  await release(wal, 10);
  const names = readdirSync(join(root, "damaged")).filter((name) => name.endsWith(".wal"));
  assert.equal(names.length, 4);
  for (const name of names) {
    const path = join(root, "damaged", name);
    const sound = readFileSync(path);
    const damages = [
      () => writeFileSync(path, sound.with(150, sound[150]! ^ 1)),
      () => writeFileSync(path, Buffer.from(sound).fill(0, 200)),
      () => writeFileSync(path, sound.subarray(0, 200)),
      () => writeFileSync(path, ""),
      () => rmSync(path),
    ];
    for (const damage of damages) {
      damage();
      if (name === names[0]) {
        await Array.fromAsync(wal.check());
        assert.equal((await readWal(nodeFileIo, join(root, "damaged"))).lastIndex, 24);
      } else await assert.rejects(Array.fromAsync(wal.check()), WalError);
    }
    writeFileSync(path, sound);
  }
  await wal.close();
});
