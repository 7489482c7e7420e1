import assert from "node:assert/strict";
import { test } from "node:test";
import { fail } from "../../../wire/proto/index.ts";
import type { DiskCall } from "../ports.ts";
import { DiskMonitor, type DiskMonitorOptions } from "./disk-monitor.ts";

const WAL = "/data/member/wal/0.wal";

/** A member with 10 ticks to an election timeout, and 70 to the timeout of a request. */
function newMember({ isAlone = false, pageCommitMs = 0 } = {}) {
  const told: string[] = [];
  const raft = { lastIndex: 0, commit: 0 };
  const state = { appliedIndex: 0, members: { hasVoterBesides: () => !isAlone } };
  const disk: { oldestCall?: DiskCall | undefined; write?: number | undefined } = {};
  const monitor = new DiskMonitor({
    disk,
    state,
    node: { status: () => raft },
    oldestWrite: () => disk.write,
    pageCommitMs: () => pageCommitMs,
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

test("a write that the others have done long ago stalls the disk after an election timeout", () => {
  const { monitor, told, ticks, beginWrite, commit } = newMember();
  beginWrite();
  commit();
  ticks(10);
  assert.deepEqual([told, monitor.refusal], [[], undefined]);
  ticks(1);
  assert.deepEqual([told, monitor.refusal], [["stalled"], fail("diskStalled")]);
  assert.ok(monitor.isBlocking);
  const problem = `etcdserver: disk is stalled: write ${WAL} has not returned for 1000ms`;
  assert.equal(monitor.problem, problem);
});

test("where all disks are slow, the slowest one is not stalled", () => {
  const { told, ticks, beginWrite, commit, endWrite } = newMember();
  for (const [majority, own] of [
    [15, 15],
    [12, 30],
    [30, 60],
  ] as const) {
    beginWrite();
    ticks(majority);
    commit();
    ticks(own - majority);
    endWrite();
    ticks(20);
  }
  assert.deepEqual(told, []);
});

test("a long series of short calls, as for a new segment, is no stall", () => {
  const { told, disk, ticks, beginWrite, commit } = newMember();
  beginWrite();
  commit();
  for (let call = 0; call < 10; call++) {
    disk.oldestCall = { doing: "sync", path: WAL };
    ticks(3);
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

test("entries may wait for the page file for two election timeouts, and longer if it is slow", () => {
  for (const [pageCommitMs, allowedTicks] of [
    [0, 20],
    [1500, 50],
    [60_000, 70],
  ] as const) {
    const { told, raft, disk, ticks } = newMember({ pageCommitMs });
    disk.oldestCall = { doing: "sync", path: "/data/member/snap/db" };
    raft.lastIndex = raft.commit = 1;
    ticks(allowedTicks);
    assert.deepEqual(told, []);
    ticks(1);
    assert.deepEqual(told, ["stalled"]);
  }
});

test("a member alone reports its disk, and refuses nothing", () => {
  const { monitor, ticks, beginWrite } = newMember({ isAlone: true });
  beginWrite();
  ticks(71);
  assert.deepEqual([monitor.isStalled, monitor.refusal], [true, undefined]);
});

test("a stall lasts while its call does, also when the member hears of no more commits", () => {
  const { monitor, raft, ticks, beginWrite, commit } = newMember();
  beginWrite();
  commit();
  ticks(11);
  raft.lastIndex++;
  ticks(40);
  assert.ok(monitor.isBlocking);
});

test("a disk that is slow at every write stays stalled, and works again after it has been quick", () => {
  const { monitor, told, ticks, beginWrite, commit, endWrite } = newMember();
  for (let write = 0; write < 5; write++) {
    beginWrite();
    commit();
    ticks(25);
    endWrite();
  }
  ticks(20);
  assert.deepEqual([told, monitor.isBlocking], [["stalled"], false]);
  ticks(1);
  assert.deepEqual([told, monitor.refusal], [["stalled", "works"], undefined]);
});
