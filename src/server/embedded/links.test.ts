import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { MESSAGE_TYPE, Reader, readRaftMessage } from "../../wire/proto/index.ts";
import type { PeerInbox } from "../../consensus/member/index.ts";
import type { MemberClock } from "./clock.ts";
import { MemoryLinks } from "./links.ts";

test("a snapshot that a later one has replaced is closed, and its failure is not reported", async () => {
  const reported: bigint[] = [];
  let closed = 0;
  const inbox: Pick<PeerInbox, "reportSnapshot"> = { reportSnapshot: (id) => reported.push(id) };
  const time = { nextTurn: async () => {} } as MemberClock;
  const options = { network: new Map(), side: () => 0, time, onRemoved() {} };
  const links = new MemoryLinks(inbox as PeerInbox, options);
  const message = { ...readRaftMessage(new Reader(new Uint8Array(0))), type: MESSAGE_TYPE.snap };
  for (const to of [2n, 3n, 2n])
    links.sendSnapshot(
      { ...message, to },
      { sizeBytes: 0, read: async () => {}, close: () => closed++ },
    );
  await nextTurn();
  assert.deepEqual([reported, closed], [[3n, 2n], 3]);
});
