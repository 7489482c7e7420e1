import assert from "node:assert/strict";
import { test } from "node:test";
import { concatBytes, EMPTY_BYTES, textToBytes } from "../../../common/base/index.ts";
import type { State } from "../../../state/apply/index.ts";
import {
  EMPTY_CONF_STATE,
  ENTRY_TYPE,
  type Entry,
  MESSAGE_TYPE,
  MemoryStorage,
  type Message,
  message,
  RawNode,
} from "../../raft/index.ts";
import { contextBytes } from "../reads/linearizable-reads.ts";
import { HistoryGuard } from "./history-guard.ts";
import { encodeMark } from "./marks.ts";

// Whole clusters meet these rules in test/reliability/sim/copies.

const LEADER = { from: 2n, to: 1n, term: 4 };
const HISTORY = { part: "history" };

function entry(index: number, term: number, text = "a"): Entry {
  return { index, term, type: ENTRY_TYPE.normal, data: textToBytes(text) };
}

const append = (index: number, logTerm: number, ...entries: Entry[]): Message =>
  message({ ...LEADER, type: MESSAGE_TYPE.app, index, logTerm, entries });
const heartbeat = (commit: number, term = 4): Message =>
  message({ ...LEADER, type: MESSAGE_TYPE.heartbeat, term, commit });
const answer = ({ entries }: Message, index: number, term: number): Message =>
  message({ ...LEADER, type: MESSAGE_TYPE.readIndexResp, term, index, entries });

/** A member in term 4, which has compacted entry 10 of term 2, and committed entry 12. */
class Fixture {
  readonly sent: Message[] = [];
  readonly state = { storedIndex: 0, members: { isRemoved: (id: bigint) => id === 9n } };
  readonly node: RawNode;
  readonly guard: HistoryGuard;

  constructor(twelfth = entry(12, 3)) {
    const storage = new MemoryStorage();
    const confState = { ...EMPTY_CONF_STATE, voters: [1n, 2n, 3n] };
    storage.applySnapshot({ meta: { index: 10, term: 2, confState }, data: EMPTY_BYTES });
    storage.append([entry(11, 3), twelfth, entry(13, 3)]);
    storage.setHardState({ term: 4, vote: 0n, commit: 12 });
    const ticks = { electionTicks: 10, heartbeatTicks: 1, random: () => 0 };
    const limits = { messageBytesMax: 1000, inflightMessagesMax: 10 };
    this.node = new RawNode({ id: 1n, storage, ...ticks, ...limits });
    this.guard = new HistoryGuard({
      memberId: 1n,
      node: this.node,
      state: this.state as unknown as State,
      nextId: () => 7n,
      send: (m) => this.sent.push(m),
    });
  }
}

test("late, repeated and probing messages of a sound leader pass", () => {
  const { guard } = new Fixture();
  const harmless = {
    "the last entry is committed": heartbeat(13),
    "an old heartbeat": heartbeat(0),
    "an old append": append(10, 2, entry(11, 3)),
    "an append of compacted entries": append(3, 1, entry(4, 2)),
    "an uncommitted entry is replaced": append(11, 3, entry(12, 3), entry(13, 4, "b")),
    "a probe of an uncommitted entry": append(13, 4),
    "a probe beyond the log": append(99, 4),
    "an unknown term": append(11, 0),
  };
  for (const [what, m] of Object.entries(harmless)) assert.equal(guard.admit(m), m, what);
});

test("an entry that cannot be in one log with this member's ends the member", () => {
  const { guard } = new Fixture();
  const proofs = {
    "another term": append(11, 3, entry(12, 4), entry(13, 4)),
    "a later term before the snapshot": append(3, 2, entry(4, 3)),
    "an earlier term after the commit index": append(99, 2),
    "other data": append(10, 2, entry(11, 3, "b")),
    "other data that is not committed": append(12, 3, entry(13, 3, "b")),
  };
  for (const [what, m] of Object.entries(proofs))
    assert.throws(() => guard.admit(m), HISTORY, what);
  assert.throws(() => guard.admit(heartbeat(14)), { part: "log", message: /tocommit\(14\)/ });
});

test("an entry that the page file has is committed, although the log does not say so", () => {
  const { guard, state } = new Fixture();
  state.storedIndex = 13;
  assert.throws(() => guard.admit(append(12, 3, entry(13, 4))), HISTORY);
});

test("the old leader does not end a member that --force-new-cluster has taken from it", () => {
  const old = append(11, 3, entry(12, 3, "b"));
  const replaying = new Fixture({ ...entry(12, 3), type: ENTRY_TYPE.confChange });
  assert.equal(replaying.guard.admit(old), undefined);
  assert.equal(new Fixture().guard.admit({ ...old, from: 9n }), undefined);
});

test("a read index is judged by what was committed when it was asked for", () => {
  const { guard, node } = new Fixture();
  const entries = [{ ...entry(0, 0), data: Buffer.from(contextBytes(5n)) }];
  const read = message({ type: MESSAGE_TYPE.readIndex, from: 1n, to: 2n, entries });
  const early = guard.marked(read);
  assert.equal(guard.admit(answer(early, 11, 4)), undefined, "a new leader may lag");
  node.step({ ...append(13, 3, entry(14, 4)), commit: 14 });
  assert.deepEqual(guard.admit(answer(early, 13, 4)), answer(read, 13, 4), "an answer may be late");
  assert.throws(() => guard.admit(answer(guard.marked(read), 13, 4)), HISTORY);
});

test("a leader of an earlier term reaches raft only after it has shown its history", () => {
  const { guard, sent } = new Fixture();
  for (let i = 0; i < 3; i++) assert.equal(guard.admit(heartbeat(99, 3)), undefined);
  assert.equal(sent.length, 1, "it is asked once in a tick");
  assert.deepEqual(guard.admit(answer(sent[0]!, 12, 3)), heartbeat(0, 3));
  assert.throws(() => guard.admit(answer(sent[0]!, 99, 2)), HISTORY);
});

test("a later leader's read index does not vouch for an earlier term's entry at that index", () => {
  const { guard } = new Fixture();
  const entries = [{ ...entry(0, 0), data: Buffer.from(contextBytes(5n)) }];
  const read = message({ type: MESSAGE_TYPE.readIndex, from: 1n, to: 2n, entries });
  // A leader that has lost entry 12 begins its term there, and marks pass over such an empty entry.
  assert.equal(guard.admit(answer(guard.marked(read), 12, 4)), undefined);
  assert.deepEqual(guard.admit(answer(guard.marked(read), 13, 4)), answer(read, 13, 4));
});

test("a leader needs heartbeats, unless it has committed all that a reader's member has", () => {
  const { guard } = new Fixture();
  const needs = (...parts: Uint8Array[]): boolean => {
    const entries = [{ ...entry(0, 0), data: concatBytes([contextBytes(7n), ...parts]) }];
    return guard.needsConfirmation(message({ ...LEADER, type: MESSAGE_TYPE.readIndex, entries }));
  };
  const mark = (index: number, term: number) => encodeMark({ index, term, checksum: 0 });
  assert.ok(!needs(), "etcd judges no answer");
  assert.ok(!needs(mark(12, 3)) && !needs(mark(10, 2)));
  assert.ok(needs(mark(13, 3)), "not committed here");
  assert.ok(needs(mark(12, 4)), "another term");
  assert.ok(needs(mark(9, 2)), "compacted here");
  assert.ok(needs(mark(12, 3), Uint8Array.of(0)), "the guard itself asks");
});
