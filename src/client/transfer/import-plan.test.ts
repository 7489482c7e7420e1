import assert from "node:assert/strict";
import { test } from "node:test";
import { textToBytes } from "../../common/base/index.ts";
import { api, decodeMessage, encodeMessage } from "../../wire/proto/index.ts";
import { haveSameChanges, type Plan, planImport } from "./import-plan.ts";

/** The plan to set `a/1` and prune `a/`, where `stored` gives the revision of each key. */
function planOver(stored: Record<string, number>): Promise<Plan> {
  const kvs = Object.entries(stored).map(([key, modRevision]) => ({
    key: textToBytes(key),
    modRevision,
  }));
  const answer = encodeMessage(api.RangeResponse, { header: { revision: 9 }, kvs });
  const wanted = [{ key: textToBytes("a/1"), value: textToBytes("new") }];
  const read = async () => decodeMessage(api.RangeResponse, answer);
  return planImport(read, wanted, textToBytes("a/"));
}

test("a plan stands in for the previewed one only if it overwrites nothing unseen", async () => {
  const previewed = await planOver({ "a/1": 2, "a/2": 3 });
  const isSame = async (stored: Record<string, number>) =>
    haveSameChanges(await planOver(stored), previewed);
  assert.equal(await isSame({ "a/1": 2, "a/2": 3 }), true);
  assert.equal(await isSame({ "a/1": 4, "a/2": 3 }), false);
  assert.equal(await isSame({ "a/1": 2, "a/2": 4 }), false);
  assert.equal(await isSame({ "a/1": 2, "a/3": 3 }), false);
  assert.equal(await isSame({ "a/1": 2, "a/2": 3, "a/3": 4 }), false);
  assert.equal(await isSame({ "a/2": 3 }), false);
});
