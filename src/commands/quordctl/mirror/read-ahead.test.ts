import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { api, decodeMessage, type Init } from "../../../wire/proto/index.ts";
import { watchAnswer } from "../../../client/core/testkit.ts";
import { readAhead } from "./read-ahead.ts";

const responseOf = (fields: Init<api.WatchResponse>): api.WatchResponse =>
  decodeMessage(api.WatchResponse, watchAnswer(fields));

test("a watch is read ahead up to the bound, and a failure keeps its place", async () => {
  let reads = 0;
  const next = readAhead(async () => {
    if (++reads > 5) throw new Error("broken");
    return responseOf({ events: [{ kv: { modRevision: reads, value: new Uint8Array(100_000) } }] });
  }, 250_000);
  for (let revision = 1; revision <= 5; revision++) {
    await nextTurn();
    assert.equal(reads, Math.min(revision + 2, 6));
    assert.equal((await next()).events[0]!.kv.modRevision, revision);
  }
  await assert.rejects(next(), /broken/);
});

test("nothing is read after the response that reports a compaction", async (t) => {
  const read = t.mock.fn(async () => responseOf({ compactRevision: 7 }));
  assert.equal((await readAhead(read, 250_000)()).compactRevision, 7);
  await nextTurn();
  assert.equal(read.mock.callCount(), 1);
});
