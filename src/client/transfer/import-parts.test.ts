import assert from "node:assert/strict";
import { test } from "node:test";
import { textToBytes } from "../../common/base/index.ts";
import { api, decodeMessage, encodeMessage } from "../../wire/proto/index.ts";
import { PartsPlan } from "./import-parts.ts";

test("a key with a lease is neither pruned nor written", async (t) => {
  const kvs = ["a/lock", "a/other"].map((key) => ({ key: textToBytes(key), lease: 7n }));
  const answer = encodeMessage(api.RangeResponse, { header: { revision: 9 }, kvs });
  const read = async (): Promise<api.RangeResponse> => decodeMessage(api.RangeResponse, answer);
  const value = textToBytes("1");
  const plan = new PartsPlan();
  t.after(() => plan.close());
  const compare = (name: string) => {
    const entries = [{ name: textToBytes(name), value }];
    return plan.compare(read, { folder: textToBytes("a/"), entries, prunes: true });
  };
  await compare("new");
  assert.deepEqual(await Array.fromAsync(plan.writes(), ({ after }) => after?.lease), [0n]);
  assert.equal(plan.leased, 2);
  await assert.rejects(compare("lock"), /a lease would later delete .* "a\/lock"\./);
});
