import assert from "node:assert/strict";
import { testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import { fail, RPC } from "../../../wire/proto/index.ts";
import type { FakeCall } from "../testkit.ts";

const GO = { "user-agent": "grpc-go/1.80.0", "client-api-version": "3.7" };

testWith({ flags: ["--heartbeat-interval=20", "--election-timeout=100"] })(
  "a compaction that waits for a page file that hangs ends, and the next one is refused",
  async ({ leader, until }) => {
    const compact = (revision: number): FakeCall =>
      leader.open(RPC.KV.Compact, { revision, physical: true }, { metadata: GO });
    for (const key of ["a", "b"]) await leader.put(key);
    leader.diskMs = (line) => (/^sync .*snap\/db$/.test(line) ? 3_600_000 : 0.1);
    const { state, disk } = leader.member;
    const { appliedIndex } = state;
    const waiting = compact(2);
    await until(() => disk.isStalled && !waiting.isOpen);
    assert.ok(state.appliedIndex > appliedIndex);
    // The entry was applied, so the error must not say that nothing has happened.
    assert.equal(waiting.ended, fail("timeout"));
    assert.equal(compact(3).ended?.message, "there is no connection available");
  },
);
