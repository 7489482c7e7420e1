import assert from "node:assert/strict";
import { RPC } from "../../../wire/proto/index.ts";
import { serverTest } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Who } from "../../../../test/reliability/sim/scripted/server.ts";

serverTest(
  "calls are counted by their kind, and by at most 100 versions of clients",
  async ({ leader }) => {
    const from = (version: number): Who => ({ metadata: { "client-api-version": `${version}` } });
    for (let version = 0; version < 103; version++)
      leader.open(RPC.KV.Put, undefined, from(version));
    leader.open(RPC.Lock.Lock, undefined, from(99));
    leader.open(RPC.Watch.Watch, undefined, from(99));
    assert.deepEqual([...leader.api.requests.entries()].slice(99), [
      { type: "unary", version: "99", count: 2 },
      { type: "unary", version: "unknown", count: 3 },
      { type: "stream", version: "99", count: 1 },
    ]);
    assert.equal(leader.api.requests.total, 105);
  },
);
