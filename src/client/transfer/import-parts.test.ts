import assert from "node:assert/strict";
import { test } from "node:test";
import { textToBytes } from "../../common/base/index.ts";
import { api, decodeMessage, encodeMessage } from "../../wire/proto/index.ts";
import { PartsPlan } from "./import-parts.ts";

test("a leased key keeps its lease when its value changes, and is not pruned", async (t) => {
  const kvs = ["a/changed", "a/other"].map((key) => ({ key: textToBytes(key), lease: 7n }));
  const answer = encodeMessage(api.RangeResponse, { header: { revision: 9 }, kvs });
  const read = async (): Promise<api.RangeResponse> => decodeMessage(api.RangeResponse, answer);
  const value = textToBytes("1");
  const entries = ["changed", "new"].map((name) => ({ name: textToBytes(name), value }));
  const plan = new PartsPlan();
  t.after(() => plan.close());
  await plan.compare(read, { folder: textToBytes("a/"), entries, prunes: true });
  assert.deepEqual(await Array.fromAsync(plan.writes(), ({ after }) => after?.lease), [7n, 0n]);
  assert.equal(plan.leased, 1);
});
