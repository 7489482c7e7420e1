import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_BYTES, textToBytes } from "../../common/base/index.ts";
import { RevisionError, revisionKey } from "../../storage/mvcc/index.ts";
import { REVISION_MAX } from "./exact-revisions.ts";
import { Bench } from "./testkit.ts";
import { Unsupported } from "./unsupported.ts";

/** Opens a page file as a restore with a bump leaves it. */
function openBumped(record: number, mark = record): Bench {
  const bench = new Bench();
  bench.db.bucket("key").put(revisionKey(record, 0), EMPTY_BYTES);
  bench.db.bucket("meta").put(textToBytes("scheduledCompactRev"), revisionKey(mark, 0));
  bench.restart();
  return bench;
}

test("a file that was bumped too far is unsupported, and not damaged", () => {
  for (const revision of [REVISION_MAX + 1, 2 ** 53 - 1, 1.8e18, 2 ** 63])
    assert.throws(() => openBumped(revision), Unsupported);
});

test("one revision that is too high is damage", () => {
  assert.throws(() => openBumped(2 ** 60, 5), RevisionError);
  assert.throws(() => openBumped(5, 2 ** 60), RevisionError);
});

test("no write after the highest revision becomes visible", () => {
  const bench = openBumped(REVISION_MAX - 1);
  assert.equal(bench.put("last"), "done");
  assert.throws(() => bench.put("more"), Unsupported);
  assert.equal(bench.state.store.currentRevision, REVISION_MAX);
});
