import assert from "node:assert/strict";
import { Agent } from "node:http";
import { Duplex } from "node:stream";
import { test } from "node:test";
import { MESSAGE_TYPE } from "../../wire/proto/index.ts";
import type { SnapshotImage } from "../member/index.ts";
import { UrlPicker } from "./local.ts";
import { PeerMetrics } from "./metrics.ts";
import { SnapshotSender } from "./snapshot-sender.ts";
import { FakeInbox, messageOf, transportOptions } from "./testkit.ts";

const CONF = { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

async function send(image: SnapshotImage, urls: UrlPicker, agent: () => Agent): Promise<FakeInbox> {
  const ids = { memberId: 1n, clusterId: 2n };
  const inbox = new FakeInbox(ids);
  const local = { ...transportOptions([]), ...ids, inbox, metrics: new PeerMetrics() };
  const sender = new SnapshotSender(local, { id: 3n, urls }, agent);
  const snapshot = { data: new Uint8Array(0), meta: { index: 5, term: 3, confState: CONF } };
  await sender.send(messageOf({ type: MESSAGE_TYPE.snap, snapshot }), image);
  return inbox;
}

test("after a snapshot has failed, the peer's next URL is used", async () => {
  const urls = new UrlPicker(["first", "second"]);
  const inbox = await send({ sizeBytes: 1, read: async () => {}, close: () => {} }, urls, () => {
    throw new Error("no connection");
  });
  assert.deepEqual([urls.pick(), inbox.snapshots, inbox.unreachable], ["second", [false], []]);
});

test("no piece of a snapshot is overwritten while a slow connection still holds it", async () => {
  const received: number[] = [];
  const connection = new Duplex({
    read: () => {},
    write(chunk: Buffer, _encoding, done): void {
      setTimeout(() => {
        // The short chunks are headers and framing.
        if (chunk.length > 4096) received.push(chunk[0]!);
        else if (`${chunk}` === "0\r\n\r\n") this.push("HTTP/1.1 204 No Content\r\n\r\n");
        done();
      }, 1);
    },
  });
  const agent = Object.assign(new Agent(), { createConnection: () => connection });
  let pieces = 0;
  const read = async (_offset: number, into: Uint8Array): Promise<void> => void into.fill(++pieces);
  const image = { sizeBytes: 1024 * 1024, read, close: () => {} };
  const inbox = await send(image, new UrlPicker(["http://peer.invalid:2380"]), () => agent);
  assert.deepEqual([received, inbox.snapshots], [[1, 2, 3, 4], [true]]);
});
