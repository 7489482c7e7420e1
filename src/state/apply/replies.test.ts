import assert from "node:assert/strict";
import { test } from "node:test";
import { concatBytes } from "../../common/base/index.ts";
import { toEnd } from "../../common/base/testkit.ts";
import { api, decodeMessage } from "../../wire/proto/index.ts";
import { Replies } from "./replies.ts";
import { Bench, keys, SETTINGS } from "./testkit.ts";

for (const [valueBytes, form] of [
  [30_000, "one buffer"],
  [35_000, "parts"],
] as const) {
  test(`a range of two values of ${valueBytes} bytes is sent whole, in ${form}`, () => {
    const bench = new Bench();
    for (const key of "abc")
      bench.setUp({ put: { ...keys(key), value: new Uint8Array(valueBytes) } });
    const result = toEnd(bench.state.store.range({ ...keys("a-z"), limit: 2 }));
    assert.ok(typeof result !== "string");
    const message = new Replies(SETTINGS.ids).range(result, 7);
    assert.equal(Array.isArray(message), form === "parts");
    const { header, kvs, more, count } = decodeMessage(
      api.RangeResponse,
      concatBytes([message].flat()),
    );
    assert.deepEqual(
      [header?.revision, header?.raftTerm, kvs.length, more, count],
      [4, 7, 2, true, 3],
    );
  });
}
