import assert from "node:assert/strict";
import { afterEach, mock } from "node:test";
import { bytesToText, textToBytes as bytes } from "../../../common/base/index.ts";
import { RPC } from "../../../wire/proto/index.ts";
import { serverTest } from "../../../../test/reliability/sim/scripted/cluster.ts";
import { Validator } from "../../schemas/index.ts";
import type { SchemaAnswer } from "./port.ts";

const FIELDS = { prefix: "a/", schema: { type: "object" } };
const request = { name: "p", policy: bytes(JSON.stringify({ version: 1, ...FIELDS })) };
const pair = { key: bytes("a/1") };
const FITS: SchemaAnswer = { kind: "checked", problems: [""], skipped: [] };

/** Makes the validator compile each schema, and give this answer to each job with values. */
function answerWith(answer: () => Promise<SchemaAnswer>): void {
  const run: Validator["run"] = async ({ entries }) =>
    entries.length === 0 ? { ...FITS, problems: [] } : answer();
  mock.method(Validator.prototype, "run", run);
}
afterEach(() => mock.reset());

serverTest("when the validator fails, nothing counts as checked", async ({ leader, setPolicy }) => {
  answerWith(async () => ({ kind: "failed", reason: "no memory" }));
  await leader.put("a/1");
  await setPolicy("p", FIELDS);
  assert.match(await leader.outcome(RPC.Policies.Try, request), /has failed: no memory/);
  assert.match(await leader.outcome(RPC.Policies.Check, pair), /has failed: no memory/);
  assert.match(await leader.outcome(RPC.KV.Put, pair), /has failed: no memory/);
});

serverTest("a trial ends at a value whose check was stopped, and names it", async ({ leader }) => {
  answerWith(async () => ({ kind: "stopped", at: 1, problem: "too slow" }));
  for (const key of ["a/0", "a/1", "a/2"]) await leader.put(key);
  await leader.call(RPC.KV.DeleteRange, pair);
  const { broken, unchecked } = await leader.call(RPC.Policies.Try, request);
  assert.deepEqual(
    broken.map(({ key }) => bytesToText(key)),
    ["a/2"],
  );
  assert.match(unchecked, /takes too long/);
});

serverTest("a trial ends after three seconds, and says so", async ({ leader, sleep }) => {
  answerWith(() => sleep(900).then(() => ({ ...FITS, problems: ["wrong"] })));
  for (let i = 0; i < 9; i++) await leader.put(`a/${i}`);
  const { brokenCount, unchecked } = await leader.call(RPC.Policies.Try, request);
  assert.deepEqual([brokenCount, unchecked], [4, "the check ended after 3 seconds"]);
});

for (const { keyBytes, listed } of [
  { keyBytes: 8, listed: 100 },
  { keyBytes: 64 * 1024, listed: 4 },
]) {
  serverTest(`a trial lists ${listed} broken keys of ${keyBytes} bytes`, async ({ leader }) => {
    answerWith(async () => ({ ...FITS, problems: ["wrong"] }));
    const success = Array.from({ length: listed + 1 }, (_, i) => ({
      requestPut: { key: bytes(`a/${i}`.padEnd(keyBytes, "x")) },
    }));
    await leader.call(RPC.KV.Txn, { success });
    const { broken, brokenCount } = await leader.call(RPC.Policies.Try, request);
    assert.deepEqual([broken.length, brokenCount], [listed, listed + 1]);
  });
}
