import assert from "node:assert/strict";
import { bytesToText, textToBytes as bytes } from "../../common/base/index.ts";
import { api, RPC } from "../../wire/proto/index.ts";
import {
  serverTest,
  clusterTest,
  testWith,
} from "../../../test/reliability/sim/scripted/cluster.ts";

const key = bytes("k");

serverTest("a watch from far in the past gets each event, in order", async ({ leader, sleep }) => {
  const revisions = await Promise.all(Array.from({ length: 1010 }, () => leader.put("k")));
  const watch = leader.open(RPC.Watch.Watch, { createRequest: { key, startRevision: 1 } });
  await sleep(50);
  assert.deepEqual(
    watch.answers.flatMap(({ events }) => events.map(({ kv }) => kv!.modRevision)),
    revisions,
  );
});

serverTest(
  "a report lasts a second, and shows a watcher whose client does not read",
  async ({ leader }) => {
    leader.open(RPC.Watch.Watch, { createRequest: { key } }).bytesMax = 0;
    for (const value of "abc") await leader.put("k", value);
    const { watchers, durationMs } = await leader.call(RPC.Insight.Activity, {});
    assert.partialDeepStrictEqual(watchers, [{ watchers: 1, behind: 1 }]);
    assert.ok(durationMs >= 1000 && durationMs <= 1100);
  },
);

testWith({ flags: ["--snapshot-count=5", "--snapshot-catchup-entries=1", "--max-wals=1"] })(
  "a backup learns that its next entry is gone",
  async ({ leader, sleep }) => {
    for (let i = 0; i < 20; i++)
      await Promise.all([leader.put("k", "x".repeat(20_000)), sleep(20)]);
    assert.equal(
      await leader.outcome(RPC.Backup.Entries, { fromIndex: 1 }),
      "the log of this member no longer has entry 1",
    );
  },
);

clusterTest(
  "a backup can tell a quiet cluster from a member that is cut off",
  async ({ follower, isolate, sleep }) => {
    const call = follower.open(RPC.Backup.Entries, {});
    await sleep(1000);
    assert.equal(call.answers.at(-1)!.confirmedIndex, follower.member.state.appliedIndex);
    isolate(follower);
    await sleep(500);
    call.sent.length = 0;
    await sleep(8000);
    assert.deepEqual(
      call.answers.map(({ confirmedIndex }) => confirmedIndex),
      Array(40).fill(0),
    );
  },
);

serverTest(
  "audited calls are counted for their user, and a cancel is no refusal",
  async ({ leader, setPolicy, sleep }) => {
    await setPolicy("p", { prefix: "", audit: "all" });
    await sleep(1000);
    const report = leader.call(RPC.Insight.Activity, {});
    const who = { address: "[::1]:5", commonName: "ann" };
    const deep = bytes("a/b/c/d");
    await leader.call(
      RPC.KV.Txn,
      { compare: [{ key: deep }], success: [{ requestPut: { key: deep } }] },
      who,
    );
    await leader.outcome(RPC.KV.Put, {}, who);
    leader.open(RPC.Watch.Watch, {}, who).cancel();
    const { clients, traffic, durationMs } = await report;
    assert.partialDeepStrictEqual(clients, [{ host: "::1", user: "ann", calls: 3, refusals: 1 }]);
    assert.ok(clients[0]!.requestBytes > 0 && clients[0]!.responseBytes > 0 && durationMs <= 1100);
    assert.deepEqual(
      traffic.map((row) => [bytesToText(row.prefix), row.reads, row.writes]),
      [["a/b/", 1, 1]],
    );
  },
);

serverTest("reflection lists the services", async ({ leader }) => {
  const path = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo";
  const call = leader.open(
    { path, request: api.ServerReflectionRequest, response: api.ServerReflectionResponse },
    { listServices: "" },
  );
  call.onHalfClose(call);
  assert.equal(call.outcome, "ok");
  assert.partialDeepStrictEqual(call.answers[0]!.listServicesResponse!.service, [
    { name: "etcdserverpb.KV" },
    { name: "v3lockpb.Lock" },
  ]);
});
