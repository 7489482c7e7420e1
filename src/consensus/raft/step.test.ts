import assert from "node:assert/strict";
import { test } from "node:test";
import { MESSAGE_TYPE, type Message } from "../../wire/proto/index.ts";
import { MemoryStorage } from "./memory-storage.ts";
import type { RaftConfig } from "./config.ts";
import { Raft } from "./raft.ts";
import { applyConfChange, step, tick } from "./step.ts";
import { EMPTY_CONF_STATE } from "./storage.ts";
import { asConfChangeV2 } from "./confchange.ts";
import {
  CONF_CHANGE_TYPE,
  encodeConfChange,
  ENTRY_TYPE,
  message,
  messageName,
  type Snapshot,
} from "./types.ts";

const DATA = new Uint8Array(0);
const ENTRY = { type: ENTRY_TYPE.normal, term: 0, index: 0, data: DATA };
const changeOf = (type: keyof typeof CONF_CHANGE_TYPE, nodeId: bigint) => ({
  id: 0n,
  type: CONF_CHANGE_TYPE[type],
  nodeId,
  context: DATA,
});

function snapshotAt(index: number, voters: bigint[]): Snapshot {
  return {
    meta: { index, term: 2, confState: { ...EMPTY_CONF_STATE, voters, learners: [9n] } },
    data: DATA,
  };
}

/** Member 1 in term 2, whose log begins after entry 5. Member 9 is a learner. */
function follower(voters = [1n, 2n, 3n], options: Partial<RaftConfig> = {}) {
  const storage = new MemoryStorage();
  storage.applySnapshot(snapshotAt(5, voters));
  storage.setHardState({ term: 2, vote: 0n, commit: 5 });
  const raft = new Raft({
    id: 1n,
    storage,
    random: () => 0,
    electionTicks: 10,
    heartbeatTicks: 1,
    messageBytesMax: Infinity,
    inflightMessagesMax: 8,
    preVote: true,
    ...options,
  });
  /** Takes the queued messages, as `Type>receiver`. A refusal ends in `!`. */
  const sent = (): string[] =>
    [...raft.messages.splice(0), ...raft.messagesAfterAppend.splice(0)].map(
      (m) => `${messageName(m.type).slice(3)}>${m.to}${m.reject ? "!" : ""}`,
    );
  const receive = (
    type: keyof typeof MESSAGE_TYPE,
    from: bigint,
    fields: Partial<Message> = {},
  ): string[] => {
    step(raft, message({ type: MESSAGE_TYPE[type], from, to: 1n, term: raft.term, ...fields }));
    return sent();
  };
  const change = (type: keyof typeof CONF_CHANGE_TYPE, id: bigint): string[] => {
    applyConfChange(raft, asConfChangeV2(changeOf(type, id)));
    return sent();
  };
  const pass = (ticks: number): string[] => {
    for (let i = 0; i < ticks; i++) tick(raft);
    return sent();
  };
  return { raft, receive, change, pass };
}

/** The same as the leader of term 3. Only it has its first entry, 6. */
function leader(...args: Parameters<typeof follower>): ReturnType<typeof follower> {
  const it = follower(...args);
  it.raft.becomeCandidate();
  it.raft.becomeLeader();
  it.receive("appResp", 1n, { index: 6 });
  return it;
}

for (const [size, majority] of [
  [2, 2],
  [3, 2],
  [4, 3],
  [5, 3],
] as const) {
  test(`${majority} of ${size} voters elect, commit, confirm a read and keep a leader`, () => {
    const voters = Array.from({ length: size }, (_, i) => BigInt(i + 1));
    for (const count of [majority - 1, majority]) {
      const answering = [9n, ...voters.slice(1, count)];
      const [candidate, writer, reader] = [
        follower(voters),
        leader(voters, { checkQuorum: true }),
        leader(voters),
      ];
      candidate.raft.becomeCandidate();
      for (const id of voters) reader.receive("appResp", id, { index: 6 });
      reader.receive("readIndex", 1n, { entries: [ENTRY] });
      const context = reader.raft.reads.heartbeatContext();
      candidate.receive("voteResp", 1n);
      for (const id of [...answering, ...answering]) {
        candidate.receive("voteResp", id);
        writer.receive("appResp", id, { index: 6 });
        reader.receive("heartbeatResp", id, { context });
      }
      writer.pass(10);
      assert.deepEqual(
        [
          candidate.raft.role === "leader",
          writer.raft.log.committed === 6,
          reader.raft.readStates.length === 1,
          writer.raft.role === "leader",
        ],
        Array(4).fill(count === majority),
      );
    }
  });
}

test("a read waits for the leader's first commit, and gets that index (thesis §6.4)", () => {
  const { raft, receive } = leader();
  assert.deepEqual(receive("readIndex", 1n, { entries: [ENTRY] }), []);
  receive("appResp", 2n, { index: 6 });
  receive("heartbeatResp", 2n, { context: raft.reads.heartbeatContext() });
  assert.deepEqual([raft.readStates, raft.waitingReads], [[{ index: 6, context: DATA }], []]);
});

test("a message of an older term changes nothing, and only some get an answer", () => {
  for (const [type, answers] of [
    ["app", ["AppResp>2"]],
    ["heartbeat", ["AppResp>2"]],
    ["preVote", ["PreVoteResp>2!"]],
    ["vote", ["VoteResp>2!"]],
    ["timeoutNow", []],
  ] as const) {
    const { raft, receive } = follower();
    assert.deepEqual(receive(type, 2n, { term: 1, index: 9, logTerm: 9 }), answers);
    assert.deepEqual([raft.term, raft.lead, raft.vote], [2, 0n, 0n]);
  }
});

test("a vote restarts the election timer and is final; a pre-vote does neither", () => {
  const log = { index: 5, logTerm: 2 };
  const { raft, receive, pass } = follower();
  pass(9);
  assert.deepEqual(receive("preVote", 3n, { ...log, term: 3 }), ["PreVoteResp>3"]);
  assert.deepEqual([raft.term, raft.vote, raft.electionElapsed], [2, 0n, 9]);
  assert.deepEqual(
    [2n, 3n, 2n].flatMap((id) => receive("vote", id, log)),
    ["VoteResp>2", "VoteResp>3!", "VoteResp>2"],
  );
  assert.deepEqual([receive("preVote", 3n, log), pass(9)], [["PreVoteResp>3!"], []]);
  assert.deepEqual([pass(1), pass(9)], [["PreVoteResp>1", "PreVote>2", "PreVote>3"], []]);
  receive("preVoteResp", 2n, { term: 7, reject: true });
  assert.deepEqual([raft.term, raft.role], [7, "follower"]);
});

test("a follower with a leader votes for nobody else, and forwards a transfer", () => {
  const { receive } = follower();
  assert.deepEqual(receive("transferLeader", 3n), []);
  receive("heartbeat", 2n);
  assert.deepEqual(receive("vote", 3n, { index: 5, logTerm: 2 }), ["VoteResp>3!"]);
  assert.deepEqual(receive("transferLeader", 3n), ["TransferLeader>2"]);
});

test("the lead goes only to a voter, and only when that has the whole log (thesis §3.10)", () => {
  const { raft, receive } = leader();
  for (const [asked, transferee] of [
    [9n, 0n],
    [7n, 0n],
    [3n, 3n],
    [1n, 0n],
    [3n, 3n],
    [2n, 2n],
  ] as const) {
    assert.ok(!receive("transferLeader", asked).join().includes("TimeoutNow"));
    assert.equal(raft.leadTransferee, transferee);
  }
  assert.deepEqual([receive("prop", 1n, { entries: [ENTRY] }), receive("hup", 1n)], [[], []]);
  for (const [from, index, isHandedOver] of [
    [2n, 5, false],
    [3n, 6, false],
    [2n, 6, true],
  ] as const) {
    assert.equal(receive("appResp", from, { index }).includes(`TimeoutNow>${from}`), isHandedOver);
  }
});

test("a transfer ends one election timeout after its first request, or with its target", () => {
  const { raft, receive, change, pass } = leader();
  for (const transferee of [2n, 0n]) {
    pass(2);
    receive("transferLeader", 2n);
    pass(transferee === 2n ? 7 : 1);
    assert.equal(raft.leadTransferee, transferee);
  }
  receive("transferLeader", 2n);
  change("removeNode", 9n);
  assert.equal(raft.leadTransferee, 2n);
  change("removeNode", 2n);
  assert.equal(raft.leadTransferee, 0n);
});

test("a removal commits what the smaller majority has, and a demoted leader steps down", () => {
  const { raft, receive, change } = leader([1n, 2n, 3n, 4n], { stepDownOnRemoval: true });
  receive("appResp", 2n, { index: 6 });
  assert.ok(change("removeNode", 4n).includes("App>2"));
  assert.equal(raft.log.committed, 6);
  change("addLearner", 1n);
  assert.equal(raft.role, "follower");
});

test("of two changes of the members in one proposal, only the first is taken", () => {
  const { raft, receive } = leader();
  const change = {
    ...ENTRY,
    type: ENTRY_TYPE.confChange,
    data: encodeConfChange(changeOf("addNode", 4n)),
  };
  receive("prop", 1n, { entries: [ENTRY, change, change] });
  assert.deepEqual(
    raft.log.unstable.entries.filter(({ type }) => type === change.type).map(({ index }) => index),
    [8],
  );
  assert.equal(raft.pendingConfIndex, 8);
});

test("a snapshot must be newer and name the member, which does not campaign until it is stored", () => {
  const { raft, receive } = follower();
  const snapshot = snapshotAt(8, [1n, 2n]);
  for (const [offered, committed] of [
    [snapshotAt(4, [1n, 2n]), 5],
    [snapshotAt(8, [2n]), 5],
    [snapshot, 8],
  ] as const) {
    receive("snap", 2n, { snapshot: offered });
    assert.deepEqual([raft.log.committed, raft.isPromotable], [committed, committed === 5]);
  }
  raft.becomeFollower(3, 2n);
  receive("storageAppendResp", 1n, { term: 2, snapshot });
  assert.deepEqual([raft.log.applied, raft.isPromotable, raft.tracker.voters], [8, true, [1n, 2n]]);
});

test("a snapshot goes only to a member that has answered lately", () => {
  const { raft, receive } = leader();
  raft.tracker.progress.get(2n)!.next = 3;
  assert.ok(!receive("prop", 1n, { entries: [ENTRY] }).includes("Snap>2"));
  assert.deepEqual(receive("heartbeatResp", 2n), ["Snap>2"]);
});

test("each message of the leader restarts the election timer", () => {
  const { receive, pass } = follower();
  for (const type of ["heartbeat", "app", "heartbeat"] as const) {
    receive(type, 2n);
    assert.deepEqual(pass(9), []);
  }
});

test("a follower keeps its log for an old append, and for a snapshot of what it has", () => {
  const { raft, receive } = follower();
  receive("app", 2n, {
    index: 5,
    logTerm: 2,
    entries: [6, 7].map((index) => ({ type: ENTRY.type, term: 2, index, data: DATA })),
  });
  assert.deepEqual(receive("app", 2n, { index: 2, logTerm: 1 }), ["AppResp>2"]);
  step(
    raft,
    message({
      type: MESSAGE_TYPE.snap,
      from: 2n,
      to: 1n,
      term: 2,
      snapshot: snapshotAt(6, [1n, 2n]),
    }),
  );
  assert.deepEqual(
    [raft.log.committed, raft.log.lastIndex, raft.messagesAfterAppend[0]!.index],
    [6, 7, 6],
  );
});

test("late answers do not change how a follower is fed", () => {
  const { raft, receive } = leader();
  const progress = raft.tracker.progress.get(2n)!;
  for (const [type, fields, state] of [
    ["appResp", { index: 6 }, "replicate"],
    ["appResp", { index: 5, reject: true }, "replicate"],
    ["snapStatus", {}, "replicate"],
    ["unreachable", {}, "probe"],
    ["appResp", { index: 5 }, "probe"],
    ["appResp", { index: 6 }, "replicate"],
  ] as const) {
    receive(type, 2n, fields);
    assert.deepEqual([progress.state, progress.match], [state, 6]);
  }
});

test("a change that the application has voided, and an update, leave the voters as they are", () => {
  const { raft, change } = leader();
  change("addNode", 0n);
  change("updateNode", 4n);
  assert.deepEqual(raft.tracker.voters, [1n, 2n, 3n]);
});

test("a snapshot replaces a longer log that conflicts with it", () => {
  const { raft, receive } = follower();
  const entries = Array.from({ length: 3 }, (_, i) => ({ ...ENTRY, term: 2, index: 6 + i }));
  receive("app", 2n, { index: 5, logTerm: 2, entries });
  const { meta, data } = snapshotAt(7, [1n, 2n, 3n]);
  receive("snap", 3n, { term: 3, snapshot: { meta: { ...meta, term: 3 }, data } });
  assert.deepEqual(raft.log.lastEntry(), { index: 7, term: 3 });
});

test("a leader that is elected again confirms no read with an index of its earlier term", () => {
  const { raft, receive } = leader();
  receive("appResp", 2n, { index: 6 });
  receive("readIndex", 1n, { entries: [ENTRY] });
  raft.becomeFollower(4, 2n);
  raft.becomeCandidate();
  raft.becomeLeader();
  receive("heartbeatResp", 2n, { context: raft.reads.heartbeatContext() });
  assert.deepEqual(raft.readStates, []);
});
