import assert from "node:assert/strict";
import { test } from "node:test";
import { MESSAGE_TYPE } from "../../../wire/proto/index.ts";
import { message, type ReadState } from "../../raft/index.ts";
import { MemberMetrics } from "../checks/metrics.ts";
import { LinearizableReads, type LinearizableReadsOptions } from "./linearizable-reads.ts";

/** A member that asks raft, which the test answers. The first context is the largest. */
function world() {
  const told: string[] = [];
  const at =
    (level: string) =>
    (message: string, fields: object = {}) =>
      told.push(`${level} ${message} ${JSON.stringify(fields)}`);
  const asked: Uint8Array[] = [];
  const is = { now: 0, id: 2n ** 64n - 2n, failures: 0 };
  const soon: (() => void)[] = [];
  const options = {
    memberId: 1n,
    state: { appliedIndex: 5, appliedTerm: 1 },
    node: {
      readIndex: (context: Uint8Array) => asked.push(context),
      takeReadStates: () => [],
      status: () => ({ term: 1 }),
    },
    leadership: { isEstablished: true, isOwn: true },
    diskMonitor: {},
    time: { now: () => is.now, soon: (work: () => void) => soon.push(work) },
    logger: { info: at("info"), warn: at("warn") },
    text: { duration: (ms: number) => `${ms}ms` },
    metrics: new MemberMetrics(),
    requestTimeoutMs: 1200,
    nextId: () => ++is.id % 2n ** 64n,
    asked: () => {},
    flush: () => {},
    isStopped: () => false,
  };
  const reads = new LinearizableReads(options as unknown as LinearizableReadsOptions);
  const read = () => {
    reads.linearizable({ ready: () => {}, fail: () => is.failures++ });
    for (const work of soon.splice(0)) work();
  };
  const passed = (ms: number) => {
    is.now += ms;
    reads.tick();
  };
  const answered = (context: Uint8Array) => reads.confirm([{ context, index: 5 } as ReadState]);
  return { options, reads, told, asked, is, read, passed, answered };
}

test("the log says when a read index is asked for again, and when nobody waits any more", () => {
  const { told, is, read, passed } = world();
  read();
  passed(400);
  assert.deepEqual(told, []);
  passed(100);
  passed(500);
  const retrying = "warn waiting for ReadIndex response took too long, retrying";
  assert.deepEqual(told.splice(0), [
    `${retrying} {"sent-request-id":18446744073709551615,"retry-timeout":"500ms"}`,
    `${retrying} {"sent-request-id":0,"retry-timeout":"500ms"}`,
  ]);
  passed(200);
  passed(1000);
  const timedOut =
    "warn timed out waiting for read index response (local node might have slow network)";
  assert.deepEqual(told, [`${timedOut} {"timeout":"1200ms"}`]);
  assert.equal(is.failures, 1);
});

test("reads that are answered in time leave nothing in the log", () => {
  const { told, asked, read, passed, answered } = world();
  for (let i = 0; i < 10; i++) {
    read();
    passed(100);
    answered(asked.at(-1)!);
    passed(1000);
  }
  assert.deepEqual(told, []);
});

test("a leader's first commit has the question asked again; the answer to the first is late", () => {
  const { reads, told, asked, read, answered } = world();
  reads.termBegan();
  assert.deepEqual(told, []);
  read();
  reads.termBegan();
  answered(asked[1]!);
  answered(asked[0]!);
  assert.deepEqual(told, [
    "info first commit in current term: resending ReadIndex request {}",
    "warn ignored out-of-date read index response; local node read indexes queueing up and " +
      'waiting to be in sync with leader {"received-request-id":18446744073709551615}',
  ]);
});

test("a new leader answers no read before it has applied an entry of its term (thesis §6.4)", () => {
  const { options, reads, asked, read, passed } = world();
  options.leadership.isEstablished = false;
  read();
  passed(500);
  assert.equal(reads.answer(message({ type: MESSAGE_TYPE.readIndex, from: 2n, to: 1n })), false);
  assert.equal(asked.length, 0);
  options.leadership.isEstablished = true;
  reads.termBegan();
  assert.equal(asked.length, 1);
});

test("a read that arrives while raft is being asked gets its own question right afterwards", () => {
  const { options, asked, read, answered } = world();
  Object.assign(options.leadership, { isOwn: false, isEstablished: false });
  read();
  read();
  assert.equal(asked.length, 1);
  answered(asked[0]!);
  assert.equal(asked.length, 2);
});
