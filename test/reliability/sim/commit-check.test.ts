import assert from "node:assert/strict";
import { test } from "node:test";
import { textToBytes } from "../../../src/common/base/index.ts";
import { type Commit, MemoryFile } from "../../../src/storage/bolt/index.ts";
import { commitChecked } from "../../../src/storage/bolt/testkit.ts";
import { checkCommit } from "./commit-check.ts";
import { SimFile } from "./disk.ts";

const PAGE_BYTES = 4096;

/** A file with three commits, of which the last two have the meta pages. */
function committed(): { file: SimFile; older: Commit; newer: Commit } {
  const [file, memory] = [new SimFile(), new MemoryFile()];
  const db = memory.open();
  const [, older, newer] = ["a", "b", "c"].map((key) => {
    db.bucket("b").put(textToBytes(key), textToBytes(key));
    const commit = commitChecked(memory, db)!;
    for (const { page, bytes } of [...commit.pages, commit.meta])
      file.write(bytes, page * PAGE_BYTES);
    return commit;
  });
  return { file, older: older!, newer: newer! };
}

function checkWithoutPages(file: SimFile, { pages, meta }: Commit): void {
  for (const { page, bytes } of pages) file.write(new Uint8Array(bytes.length), page * PAGE_BYTES);
  checkCommit(file, "db", meta.page * PAGE_BYTES, PAGE_BYTES);
}

test("a commit that lacks its pages is reported", () => {
  const { file, newer } = committed();
  assert.throws(() => checkWithoutPages(file, newer), /page \d+/);
});

test("the older meta may be written again when its pages are gone", () => {
  const { file, older } = committed();
  assert.doesNotThrow(() => checkWithoutPages(file, older));
});
