import assert from "node:assert/strict";
import { test } from "node:test";
import { MESSAGE_TYPE } from "../../wire/proto/index.ts";
import { UrlPicker } from "./local.ts";
import { PeerMetrics } from "./metrics.ts";
import { SnapshotSender } from "./snapshot-sender.ts";
import { FakeInbox, messageOf, transportOptions } from "./testkit.ts";

const CONF = { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

test("after a snapshot has failed, the peer's next URL is used", async () => {
  const ids = { memberId: 1n, clusterId: 2n };
  const inbox = new FakeInbox(ids);
  const local = { ...transportOptions([]), ...ids, inbox, metrics: new PeerMetrics() };
  const urls = new UrlPicker(["first", "second"]);
  const sender = new SnapshotSender(local, { id: 3n, urls }, () => {
    throw new Error("no connection");
  });
  const snapshot = { data: new Uint8Array(0), meta: { index: 5, term: 3, confState: CONF } };
  const image = { sizeBytes: 1, read: async () => {}, close: () => {} };
  await sender.send(messageOf({ type: MESSAGE_TYPE.snap, snapshot }), image);
  assert.deepEqual([urls.pick(), inbox.snapshots, inbox.unreachable], ["second", [false], [3n]]);
});
