import assert from "node:assert/strict";
import { textToBytes as bytes } from "../../../common/base/index.ts";
import { api, prefixRange, RPC } from "../../../wire/proto/index.ts";
import { serverTest } from "../../../../test/reliability/sim/scripted/cluster.ts";

const { Changes, RevisionAt, Times } = RPC.History;
const ALL = prefixRange(bytes(""));

serverTest("each filter of changes includes its bound", async ({ leader, sleep }) => {
  for (const commonName of ["a", "b", "a", "b"]) {
    await leader.call(RPC.KV.Put, { key: bytes("k"), value: bytes("v") }, { commonName });
    await sleep(100);
  }
  const [timeMs = 0] = (await leader.call(Times, { revisions: [4] })).timesMs;
  await leader.call(RPC.KV.Compact, { revision: 2 });
  for (const [filter, expected] of [
    [{}, "5,4,3,2"],
    [{ minRevision: 3, maxRevision: 4 }, "4,3"],
    [{ maxRevision: 5, limit: 2 }, "5,4"],
    [{ maxRevision: 6 }, "futureRev"],
    [{ maxRevision: 2 }, "2"],
    [{ maxRevision: 1 }, "compacted"],
    [{ sinceMs: timeMs }, "5,4"],
    [{ sinceMs: timeMs + 1 }, "5"],
    [{ sinceMs: timeMs, minRevision: 5 }, "5"],
    [{ author: "a" }, "4,2"],
    [{ cursor: Uint8Array.of(4, 0, 0) }, "the cursor is not from an earlier page"],
  ] as const) {
    const call = leader.open(Changes, { ...ALL, ...filter });
    await call.over;
    assert.equal(
      call.answers[0]?.changes.map(({ kv }) => kv!.modRevision).join() ?? call.outcome,
      expected,
    );
  }
  const [change] = (await leader.call(Changes, { ...ALL, keysOnly: true, prevKv: true })).changes;
  assert.deepEqual([change!.kv!.value.length, change!.prevKv!.value.length], [0, 0]);
  assert.equal((await leader.call(RevisionAt, { timeMs })).revision, 4);
  assert.equal((await leader.call(RevisionAt, { timeMs: timeMs - 1 })).revision, 3);
  assert.equal((await leader.call(RPC.Insight.RevisionAges, {})).spans.at(-1)!.lastRevision, 5);
});

serverTest("a request for times may name exactly the limit of revisions", async ({ leader }) => {
  const revisions = Array<number>(api.HISTORY_LIMITS.revisions).fill(2 ** 50);
  assert.deepEqual(
    (await leader.call(Times, { revisions })).timesMs,
    revisions.map(() => 0),
  );
  assert.match(await leader.outcome(Times, { revisions: [...revisions, 1] }), /at most/);
});

serverTest("previous values count towards the size of a page", async ({ leader }) => {
  for (let i = 0; i < 4; i++) await leader.put("k", "x".repeat(200_000));
  for (const [prevKv, count] of [
    [false, 3],
    [true, 2],
  ] as const)
    assert.equal((await leader.call(Changes, { ...ALL, prevKv })).changes.length, count);
});
