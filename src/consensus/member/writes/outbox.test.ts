import assert from "node:assert/strict";
import { test } from "node:test";
import { MESSAGE_TYPE } from "../../../wire/proto/index.ts";
import { message } from "../../raft/index.ts";
import { Outbox } from "./outbox.ts";

test("each delayed commit index leaves once, and heartbeats leave at once and are noted", async () => {
  const sent: string[] = [];
  const beats: bigint[] = [];
  const outbox = new Outbox({
    network: {
      send: (messages) => sent.push(...messages.map(({ to, commit }) => `${to}:${commit}`)),
    },
    time: { now: () => 0, sleep: async () => {} },
    forwarded: { commits: () => false },
    heartbeats: { sent: (to) => beats.push(to) },
    isStopped: () => false,
  });
  for (const commit of [1, 2]) {
    outbox.add(message({ type: MESSAGE_TYPE.app, to: 2n, index: commit, commit }));
    outbox.add(message({ type: MESSAGE_TYPE.heartbeat, to: 3n, commit }));
    outbox.flush();
    assert.deepEqual(sent.splice(0), [`3:${commit}`]);
    await new Promise(setImmediate);
    assert.deepEqual(sent.splice(0), [`2:${commit}`]);
  }
  assert.deepEqual(beats, [3n, 3n]);
});

test("a commit index waits for further entries only while writes are dense", async () => {
  const is = { now: 0, index: 0, sent: 0 };
  const outbox = new Outbox({
    network: { send: (messages) => (is.sent += messages.length) },
    time: { now: () => is.now, sleep: async () => {} },
    forwarded: { commits: () => false },
    heartbeats: { sent: () => {} },
    isStopped: () => false,
  });
  const entries = [{ term: 1, index: 0, type: 0, data: new Uint8Array(0) }];
  for (const [gapMs, atOnce] of [
    [100, 1],
    [1, 0],
    [12, 1],
  ] as const) {
    for (let write = 0; write < 10; write++, is.now += gapMs) {
      outbox.add(message({ type: MESSAGE_TYPE.app, to: 2n, index: is.index++, entries }));
      outbox.flush();
    }
    is.sent = 0;
    outbox.add(message({ type: MESSAGE_TYPE.app, to: 2n, index: is.index, commit: is.index }));
    outbox.flush();
    assert.equal(is.sent, atOnce, `with gaps of ${gapMs} ms`);
    await new Promise(setImmediate);
  }
});
