import assert from "node:assert/strict";
import { test } from "node:test";
import { fail } from "../../../wire/proto/index.ts";
import type { DiskCall } from "../ports.ts";
import { DiskMonitor, type DiskMonitorOptions } from "./disk-monitor.ts";

const WAL = "/data/member/wal/0.wal";

/** A member with 10 ticks to an election timeout, and 70 to the timeout of a request. */
function newMember({ isAlone = false } = {}) {
  const told: string[] = [];
  const raft = { lastIndex: 0, commit: 0 };
  const state = { appliedIndex: 0, members: { hasVoterBesides: () => !isAlone } };
  const disk: { oldestCall?: DiskCall | undefined; write?: number | undefined } = {};
  const monitor = new DiskMonitor({
    disk,
    state,
    node: { status: () => raft },
    oldestWrite: () => disk.write,
    logger: { info: () => {}, error: () => {} },
    text: { duration: (ms: number) => `${ms}ms` },
    tickMs: 100,
    electionMs: 1000,
    requestTimeoutMs: 7000,
    events: { refusalChanged: (refusal?: object) => told.push(refusal ? "stalled" : "works") },
  } as unknown as DiskMonitorOptions);
  const ticks = (count: number): void => {
    for (let tick = 0; tick < count; tick++) monitor.ticked();
  };
  const beginWrite = (): void => {
    disk.write = ++raft.lastIndex;
    disk.oldestCall = { doing: "write", path: WAL };
  };
  const commit = (): void => void (raft.commit = raft.lastIndex);
  const endWrite = (): void => {
    disk.write = disk.oldestCall = undefined;
    state.appliedIndex = raft.commit;
  };
  return { monitor, told, raft, disk, ticks, beginWrite, commit, endWrite };
}

test("a write of the log stalls the disk when it has taken longer than a request may", () => {
  const { monitor, told, ticks, beginWrite, commit } = newMember();
  beginWrite();
  commit();
  ticks(70);
  assert.deepEqual([told, monitor.refusal], [[], undefined]);
  ticks(1);
  assert.deepEqual([told, monitor.refusal], [["stalled"], fail("diskStalled")]);
  assert.ok(monitor.isBlocking);
  const problem = `etcdserver: disk is stalled: write ${WAL} has not returned for 7000ms`;
  assert.equal(monitor.problem, problem);
});

test("a disk that takes 5 s for each write is slow, but not stalled", () => {
  const { monitor, told, ticks, beginWrite, commit, endWrite } = newMember();
  for (let write = 0; write < 5; write++) {
    beginWrite();
    commit();
    ticks(1);
    assert.deepEqual([monitor.isLogSlow, monitor.isApplyingStuck], [false, false]);
    ticks(1);
    assert.deepEqual([monitor.isLogSlow, monitor.isApplyingStuck], [true, true]);
    ticks(49);
    assert.equal(monitor.waitMs, 5000);
    endWrite();
  }
  assert.deepEqual([told, monitor.stalls], [[], 0]);
});

test("a long series of short calls, as for a new segment, is no stall", () => {
  const { told, disk, ticks, beginWrite, commit } = newMember();
  beginWrite();
  commit();
  for (let call = 0; call < 10; call++) {
    disk.oldestCall = { doing: "sync", path: WAL };
    ticks(30);
  }
  assert.deepEqual(told, []);
});

test("a call for which nothing waits is reported after the time of a request, and stops nobody", () => {
  const { monitor, told, disk, ticks } = newMember();
  disk.oldestCall = { doing: "sync", path: "/data/member/snap/db" };
  ticks(70);
  assert.equal(monitor.problem, undefined);
  ticks(1);
  assert.match(monitor.problem!, /sync \/data\/member\/snap\/db has not returned for 7000ms/);
  assert.deepEqual([told, monitor.isBlocking], [[], false]);
});

test("entries may wait for a page file that hangs for an election timeout", () => {
  const { told, raft, disk, ticks } = newMember();
  disk.oldestCall = { doing: "sync", path: "/data/member/snap/db" };
  ticks(100);
  raft.lastIndex = raft.commit = 1;
  ticks(10);
  assert.deepEqual(told, []);
  ticks(1);
  assert.deepEqual(told, ["stalled"]);
});

test("a member alone reports its disk, and refuses nothing", () => {
  const { monitor, ticks, beginWrite, commit } = newMember({ isAlone: true });
  beginWrite();
  commit();
  ticks(71);
  assert.deepEqual([monitor.isStalled, monitor.refusal], [true, undefined]);
});

test("a disk works again two election timeouts after its call has returned", () => {
  const { monitor, told, ticks, beginWrite, commit, endWrite } = newMember();
  beginWrite();
  commit();
  ticks(100);
  endWrite();
  ticks(20);
  assert.deepEqual([told, monitor.isBlocking], [["stalled"], false]);
  ticks(1);
  assert.deepEqual([told, monitor.refusal, monitor.stalls], [["stalled", "works"], undefined, 1]);
});
