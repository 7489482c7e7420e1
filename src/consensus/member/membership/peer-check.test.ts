import assert from "node:assert/strict";
import { test } from "node:test";
import { fail } from "../../../wire/proto/index.ts";
import { Members } from "../../../state/cluster/index.ts";
import { member, newDb } from "../../../state/cluster/testkit.ts";
import { PeerCheck } from "./peer-check.ts";

/** A new member whose peer runs `server`, or never answers. Each wait ends in the next turn. */
function world(server?: string) {
  const members = new Members({ db: newDb() });
  members.expect([member(1n), member(2n)]);
  const fatal: unknown[] = [];
  const check = new PeerCheck({
    memberId: 1n,
    state: { members },
    network: {
      version: async () =>
        server === undefined
          ? new Promise<never>(() => {})
          : { kind: "value", value: { server, cluster: "not_decided", storage: "" } },
    },
    time: { sleep: () => new Promise((resolve) => setImmediate(resolve)) },
    requestTimeoutMs: 7000,
    stopProcess: (error) => void fatal.push(error),
  });
  return { check, members, fatal };
}

test("a peer of 3.4 stops the member, also without a leader", async () => {
  const { check, fatal } = world("3.4.23");
  assert.equal(await check.run(), fail("stopped"));
  assert.match(String(fatal), /m2:2380 runs etcd 3.4.23/);
});

test("beside a peer of 3.5 or a silent one, the member may propose once there is a leader", async () => {
  for (const { check, fatal } of [world("3.5.16"), world()]) {
    assert.equal(await check.run(), fail("timeout"));
    check.leaderFound();
    assert.equal(await check.run(), undefined);
    assert.deepEqual(fatal, []);
  }
});

test("from cluster version 3.5 on, no peer is asked", () => {
  const { check, members } = world();
  assert.equal(check.isNeeded, true);
  members.setVersion("3.5.0", { store: false });
  assert.equal(check.isNeeded, false);
});
