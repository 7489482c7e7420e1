import assert from "node:assert/strict";
import { test } from "node:test";
import { textToBytes } from "../../../src/common/base/index.ts";
import { type Commit, MemoryFile } from "../../../src/storage/bolt/index.ts";
import { finish } from "../../../src/storage/bolt/testkit.ts";
import { checkCommit, isCommit } from "./commit-check.ts";
import { SimFile } from "./disk.ts";

const PAGE_BYTES = 4096;

/** A file with three commits, of which the last two have the meta pages. */
function committed(): { file: SimFile; older: Commit; newer: Commit } {
  const [file, memory] = [new SimFile(), new MemoryFile()];
  const db = memory.open();
  const [, older, newer] = ["a", "b", "c"].map((key) => {
    db.bucket("b").put(textToBytes(key), textToBytes(key));
    const commit = finish(memory, db.commit())!;
    memory.write(commit);
    for (const { page, bytes } of [...commit.pages, commit.meta])
      file.write(bytes, page * PAGE_BYTES);
    db.committed(commit.txid);
    return commit;
  });
  return { file, older: older!, newer: newer! };
}

test("a commit that lacks its pages is reported", () => {
  const { file, newer } = committed();
  const check = (): void => checkCommit(file, newer.meta.page * PAGE_BYTES);
  assert.doesNotThrow(check);
  for (const { page } of newer.pages) file.write(new Uint8Array(PAGE_BYTES), page * PAGE_BYTES);
  assert.throws(check, /page \d+/);
});

test("a meta page that is written again unchanged is no commit", () => {
  const { file, older, newer } = committed();
  const position = older.meta.page * PAGE_BYTES;
  assert.equal(isCommit(file, "db", position, older.meta.bytes), false);
  assert.equal(isCommit(file, "db", position, newer.meta.bytes), true);
});
