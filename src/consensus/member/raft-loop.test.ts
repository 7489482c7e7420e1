import assert from "node:assert/strict";
import { test } from "node:test";
import { Arena, bytesToText, textToBytes } from "../../common/base/index.ts";
import {
  ENTRY_TYPE,
  type Entry,
  encodeInternalRequest,
  fail,
  type HardState,
  InternalRequest,
  MESSAGE_TYPE,
  type Message,
  REQUEST,
  type Snapshot,
} from "../../wire/proto/index.ts";
import { EMPTY_CONF_STATE, MemoryStorage, message, RawNode } from "../raft/index.ts";
import { ForwardedProposals } from "./writes/forwarded-proposals.ts";
import { withOrder } from "./leader/pre-vote-order.ts";
import { LogSize } from "./storage/log-size.ts";
import { LogWriter } from "./writes/log-writer.ts";
import { MemberChanges } from "./writes/member-changes.ts";
import { Outbox } from "./writes/outbox.ts";
import type { LogPort } from "./ports.ts";
import { Proposals } from "./writes/proposals.ts";
import { RaftLoop, type RaftLoopOptions } from "./raft-loop.ts";
import { recorder } from "./testkit.ts";

type Batch = Parameters<LogPort["append"]>[0];

const EMPTY = new Uint8Array(0);

interface Write {
  readonly entries: readonly Entry[];
  readonly hardState: HardState | undefined;
  readonly done: PromiseWithResolvers<void>;
}

/** Member 1 of three, with a disk, a network and a state machine that do what the test says. */
class Bench {
  readonly node: RawNode;
  readonly loop: RaftLoop;
  readonly forwarded: ForwardedProposals;
  readonly writes: Write[] = [];
  readonly sent: Message[] = [];
  readonly dropped: Message[] = [];
  readonly installs: { readonly snapshot: Snapshot; readonly done: PromiseWithResolvers<void> }[] =
    [];
  readonly applied: number[] = [];
  /** Indices of the entries that are synced, in the order in which they were. */
  readonly synced: number[] = [];
  readonly replies: string[] = [];
  readonly failures: unknown[] = [];
  readonly sleepers: PromiseWithResolvers<void>[] = [];
  readonly disk = { isBlocking: false, isLogSlow: false };
  now = 0;
  /** Turns that are due. */
  soon: (() => void)[] = [];
  readonly #state = {
    appliedIndex: 0,
    request: new InternalRequest(),
    alarms: { hasNoSpace: false },
    members: { list: () => [] } as never,
    auth: { ownIdentity: { user: "", authRevision: 0 } },
  };

  constructor(voters: readonly bigint[] = [1n, 2n, 3n]) {
    const storage = new MemoryStorage();
    const confState = { ...EMPTY_CONF_STATE, voters };
    storage.applySnapshot({ meta: { index: 0, term: 0, confState }, data: EMPTY });
    const node = new RawNode({
      id: 1n,
      storage,
      electionTicks: 10,
      heartbeatTicks: 1,
      random: () => 0,
      messageBytesMax: 1024 * 1024,
      inflightMessagesMax: 256,
      asyncStorageWrites: true,
      checkQuorum: true,
      preVote: true,
    });
    this.node = node;
    const base = {
      node,
      storage,
      memberId: 1n,
      electionMs: 1000,
      wallMs: () => 1_700_000_000_000 + this.now,
      prioritizesRevokes: false,
      state: this.#state,
      logSize: new LogSize(),
      heartbeats: { sent: () => {} },
      diskMonitor: this.disk,
      leadership: { isKnown: true },
      elections: { ticked: () => {}, tickRaft: () => node.tick() },
      health: { reported: (answer: Message) => answer },
      log: { append: (batch: Batch) => this.#append(batch) },
      network: { send: (messages: readonly Message[]) => this.sent.push(...messages) },
      events: this.#events(storage),
      applier: { push: this.#apply.bind(this) },
      time: { now: () => this.now, soon: this.#later.bind(this), sleep: this.#sleep.bind(this) },
      isStopped: () => this.failures.length > 0,
      spawn: () => {},
      stopProcess: (error: unknown) => this.failures.push(error),
    };
    const timeouts = { timeoutMs: 7000, timeoutOf: () => fail("timeout") };
    const proposals = new Proposals({
      ...timeouts,
      member: 1,
      firstSequence: 0,
      requestBytesMax: 1000,
      wallMs: base.wallMs,
      slowMs: 100,
    });
    this.forwarded = new ForwardedProposals(base);
    const parts = {
      ...base,
      proposals,
      forwarded: this.forwarded,
      changes: new MemberChanges(timeouts),
      outbox: new Outbox({ ...base, forwarded: this.forwarded }),
      log: new LogWriter(base),
      summaries: { addTo: (m: Message) => m, received: () => {} },
      historyGuard: { admit: (m: Message) => m, marked: (m: Message) => m, tick: () => {} },
    };
    this.loop = new RaftLoop(parts as unknown as RaftLoopOptions);
    this.loop.start();
  }

  #events(storage: MemoryStorage) {
    return {
      leaderChanged: () => {},
      readsConfirmed: () => {},
      heartbeatAnswered: () => {},
      readIndexAsked: () => false,
      messageDropped: (m: Message) => this.dropped.push(m),
      installSnapshot: async (snapshot: Snapshot) => {
        const done = Promise.withResolvers<void>();
        this.installs.push({ snapshot, done });
        await done.promise;
        storage.applySnapshot(snapshot);
      },
    };
  }

  #append({ entries, hardState, mustSync }: Batch): Promise<void> {
    if (!mustSync && this.writes.length === 0) return Promise.resolve();
    const done = Promise.withResolvers<void>();
    this.writes.push({ entries, hardState, done });
    return done.promise;
  }

  #apply(entries: readonly Entry[], done: () => void): void {
    for (const { index, data } of entries) {
      this.applied.push(index);
      this.#state.appliedIndex = index;
      if (data.length === 0) continue;
      this.#state.request.decode(data);
      this.loop.reply({ error: undefined, message: textToBytes(`reply of entry ${index}`) });
    }
    done();
  }

  #later(work: () => void): void {
    this.soon.push(work);
  }

  #sleep(): Promise<void> {
    const done = Promise.withResolvers<void>();
    this.sleepers.push(done);
    return done.promise;
  }

  /** Members send, and a turn passes. */
  receive(...messages: Message[]): void {
    for (const m of messages) this.loop.receive(m);
    this.loop.runPass();
  }

  /** The oldest write ends well. */
  async sync(): Promise<void> {
    const write = this.writes.shift()!;
    this.synced.push(...write.entries.map(({ index }) => index));
    write.done.resolve();
    await settled();
  }

  async syncAll(): Promise<void> {
    while (this.writes.length > 0) await this.sync();
  }

  /** What was sent since the last call. */
  takeSent(): Message[] {
    return this.sent.splice(0);
  }

  propose(...texts: string[]): void {
    for (const text of texts) {
      this.loop.propose(REQUEST.put, textToBytes(text), {
        settle: ({ message }) => this.replies.push(`${text}: ${bytesToText(message!)}`),
        fail: ({ message }) => this.replies.push(`${text}: ${message}`),
      });
    }
    this.loop.runPass();
  }

  /** Wins an election, and its first entry is committed and applied. */
  async lead(): Promise<void> {
    const { preVoteResp, voteResp, appResp } = MESSAGE_TYPE;
    this.node.campaign();
    this.loop.runPass();
    await settled();
    this.receive(message({ type: preVoteResp, to: 1n, from: 2n, term: 1 }));
    await this.syncAll();
    this.receive(message({ type: voteResp, to: 1n, from: 2n, term: 1 }));
    await this.syncAll();
    assert.equal(this.node.status().softState.role, "leader");
    this.receive(message({ type: appResp, to: 1n, from: 2n, term: 1, index: 1 }));
    await this.syncAll();
    this.receive(message({ type: appResp, to: 1n, from: 3n, term: 1, index: 1 }));
    assert.deepEqual(this.applied, [1]);
    this.takeSent();
  }
}

async function settled(): Promise<void> {
  for (let i = 0; i < 10; i++) await Promise.resolve();
}

function entry(index: number, term = 1): Entry {
  const id = { member: 2, sequence: index };
  const data = encodeInternalRequest(new Arena(), REQUEST.put, textToBytes("put"), id);
  return { term, index, type: ENTRY_TYPE.normal, data };
}

function app(fields: { term?: number; index?: number; entries?: Entry[]; commit?: number }) {
  const { term = 1, index = 0, entries = [], commit = 0 } = fields;
  const logTerm = index === 0 ? 0 : term;
  const type = MESSAGE_TYPE.app;
  return message({ type, to: 1n, from: 2n, term, index, logTerm, entries, commit });
}

function snap(index: number): Message {
  const confState = { ...EMPTY_CONF_STATE, voters: [1n, 2n, 3n] };
  const snapshot = { meta: { index, term: 1, confState }, data: EMPTY };
  return message({ type: MESSAGE_TYPE.snap, to: 1n, from: 2n, term: 1, snapshot });
}

const types = (messages: readonly Message[]) => messages.map(({ type }) => type);
const indices = (write: Write | undefined) => write?.entries.map(({ index }) => index);

test("a put goes through the log of a majority into the state, and its reply back", async () => {
  const it = new Bench();
  await it.lead();
  it.propose("a", "b");
  assert.deepEqual(indices(it.writes[0]), [2, 3]);
  // While the log is being written, further puts gather: they share the next write.
  it.propose("c");
  it.propose("d");
  assert.equal(it.writes.length, 1);
  await it.sync();
  assert.deepEqual(indices(it.writes[0]), [4, 5]);
  assert.deepEqual(it.replies, []);
  it.receive(message({ type: MESSAGE_TYPE.appResp, to: 1n, from: 2n, term: 1, index: 3 }));
  assert.deepEqual(it.replies, ["a: reply of entry 2", "b: reply of entry 3"]);
});

test("a vote is sent when it is durable, not before (thesis §3.8)", async () => {
  const it = new Bench();
  it.receive(message({ type: MESSAGE_TYPE.vote, to: 1n, from: 2n, term: 5, index: 9, logTerm: 4 }));
  await settled();
  assert.deepEqual(it.sent, []);
  assert.deepEqual(it.writes[0]?.hardState, { term: 5, vote: 2n, commit: 0 });
  await it.sync();
  assert.deepEqual(types(it.sent), [MESSAGE_TYPE.voteResp]);
});

test("a request for votes is sent when the log and the term that it names are durable", async () => {
  const it = new Bench();
  it.receive(app({ entries: [entry(1)] }));
  it.node.campaign();
  it.loop.runPass();
  await settled();
  assert.deepEqual(it.sent, []);
  while (it.writes.length > 0) await it.sync();
  const { appResp, preVote, vote } = MESSAGE_TYPE;
  const asked = it.takeSent();
  assert.deepEqual(types(asked), [appResp, preVote, preVote]);
  assert.deepEqual(asked[1], withOrder(asked[1]!));
  it.receive(message({ type: MESSAGE_TYPE.preVoteResp, to: 1n, from: 3n, term: 2 }));
  await settled();
  assert.deepEqual(it.sent, []);
  await it.sync();
  assert.deepEqual(types(it.sent), [vote, vote]);
});

test("a candidate counts its own vote when it is durable", async () => {
  const it = new Bench([1n]);
  it.node.campaign();
  it.loop.runPass();
  await settled();
  assert.equal(it.node.status().softState.role, "candidate");
  await it.sync();
  assert.equal(it.node.status().softState.role, "leader");
});

test("an append is acknowledged when its entries are durable, not before", async () => {
  const it = new Bench();
  it.receive(app({ entries: [entry(1), entry(2)] }));
  it.receive(app({ index: 2, entries: [entry(3)] }));
  await settled();
  assert.deepEqual(it.sent, []);
  await it.sync();
  assert.deepEqual(
    it.takeSent().map(({ type, index }) => [type, index]),
    [[MESSAGE_TYPE.appResp, 2]],
  );
  await it.sync();
  assert.deepEqual(
    it.takeSent().map(({ index }) => index),
    [3],
  );
});

test("an acknowledgement without a write of its own waits for the writes before it", async () => {
  const it = new Bench();
  it.receive(app({ entries: [entry(1)] }));
  // The same once more: nothing to write, and the entry is not durable yet.
  it.receive(app({ entries: [entry(1)] }));
  await settled();
  assert.deepEqual(it.sent, []);
  await it.syncAll();
  assert.deepEqual(
    it.sent.map(({ type, index }) => [type, index]),
    [[MESSAGE_TYPE.appResp, 1]],
  );
});

test("an append that only tells the commit index is not acknowledged again, but after a while", async () => {
  const it = new Bench();
  it.receive(app({ entries: [entry(1)] }));
  await it.syncAll();
  it.takeSent();
  it.receive(app({ index: 1, commit: 1 }));
  await it.syncAll();
  await settled();
  assert.deepEqual(it.takeSent(), []);
  assert.deepEqual(it.applied, [1]);
  // The leader asks with its next heartbeat, if the first answer was lost.
  it.now += 100;
  it.receive(app({ index: 1, commit: 1 }));
  await settled();
  assert.deepEqual(
    it.takeSent().map(({ type, index }) => [type, index]),
    [[MESSAGE_TYPE.appResp, 1]],
  );
});

test("a leader sends its entries while it writes them (thesis §10.2.1)", async () => {
  const it = new Bench();
  await it.lead();
  it.propose("a", "b");
  assert.deepEqual(
    it.takeSent().map(({ to, entries }) => [to, entries.length]),
    [
      [2n, 2],
      [3n, 2],
    ],
  );
  assert.deepEqual(indices(it.writes[0]), [2, 3]);
});

test("a leader counts its own copy only when it is durable", async () => {
  const it = new Bench();
  await it.lead();
  it.propose("a");
  it.receive(message({ type: MESSAGE_TYPE.appResp, to: 1n, from: 2n, term: 1, index: 2 }));
  await settled();
  assert.equal(it.node.status().commit, 1);
  await it.sync();
  assert.equal(it.node.status().commit, 2);
  assert.deepEqual(it.applied, [1, 2]);
});

test("what the others have made durable is applied and answered before it is durable here", async () => {
  const it = new Bench();
  await it.lead();
  it.propose("a");
  for (const from of [2n, 3n]) {
    it.receive(message({ type: MESSAGE_TYPE.appResp, to: 1n, from, term: 1, index: 2 }));
  }
  assert.equal(it.node.status().commit, 2);
  assert.deepEqual([it.synced, it.applied, it.replies], [[1], [1, 2], ["a: reply of entry 2"]]);
});

test("committed entries wait for a log that is 8 MiB behind", async () => {
  const it = new Bench();
  const id = { member: 2, sequence: 1 };
  const data = encodeInternalRequest(new Arena(), REQUEST.put, new Uint8Array(5 << 20), id);
  for (const index of [1, 2, 3]) {
    it.receive(app({ index: index - 1, entries: [{ ...entry(index), data }], commit: index }));
  }
  assert.deepEqual([it.applied, it.takeSent()], [[1, 2], []]);
  await it.sync();
  assert.deepEqual(it.applied, [1, 2]);
  await it.sync();
  assert.deepEqual(it.applied, [1, 2, 3]);
});

test("requests do not gather behind a slow write of the log", () => {
  const it = new Bench();
  it.receive(app({ entries: [entry(1)] }));
  it.propose("a");
  assert.deepEqual(it.takeSent(), []);
  it.disk.isLogSlow = true;
  it.loop.runPass();
  assert.deepEqual(types(it.takeSent()), [MESSAGE_TYPE.prop]);
});

test("the many writes that a slow disk ends at once are acknowledged in few messages", async () => {
  const it = new Bench();
  for (let index = 0; index < 200; index++) it.receive(app({ index, entries: [entry(index + 1)] }));
  await it.syncAll();
  assert.equal(it.sent.at(-1)?.index, 200);
  assert.ok(it.sent.length < 20);
});

test("entries are applied while the next ones are being written", async () => {
  const it = new Bench();
  it.receive(app({ entries: [entry(1), entry(2)] }));
  await it.sync();
  it.receive(app({ index: 2, entries: [entry(3)], commit: 2 }));
  assert.deepEqual(it.applied, [1, 2]);
  assert.deepEqual(indices(it.writes[0]), [3]);
});

test("a tail that another leader replaces is not acknowledged to it by the write before", async () => {
  const it = new Bench();
  it.receive(app({ entries: [entry(1), entry(2)] }));
  it.receive(
    message({
      type: MESSAGE_TYPE.app,
      to: 1n,
      from: 3n,
      term: 2,
      index: 1,
      logTerm: 1,
      entries: [entry(2, 2)],
    }),
  );
  await it.sync();
  // The first leader may hear of its entries; the second one of nothing yet.
  assert.ok(it.takeSent().every(({ to, term }) => to === 2n && term === 1));
  await it.sync();
  assert.deepEqual(
    it.takeSent().map(({ to, term, index }) => [to, term, index]),
    [[3n, 2, 2]],
  );
});

test("a write that fails stops the member, and nothing is sent any more", async () => {
  const it = new Bench();
  it.receive(app({ entries: [entry(1)] }));
  it.writes[0]!.done.reject(new Error("the disk is gone"));
  await settled();
  assert.equal(it.failures.length, 1);
  it.receive(app({ index: 1, entries: [entry(2)] }));
  assert.deepEqual(it.sent, []);
});

test("a snapshot is installed before what follows it is written", async () => {
  const it = new Bench();
  it.receive(snap(10));
  it.receive(app({ index: 10, entries: [entry(11)], commit: 11 }));
  await settled();
  assert.equal(it.installs.length, 1);
  assert.deepEqual(it.writes, []);
  assert.deepEqual(it.sent, []);
  it.installs[0]!.done.resolve();
  await settled();
  await it.syncAll();
  assert.deepEqual(it.synced, [11]);
  assert.deepEqual(
    it.sent.map(({ index }) => index),
    [10, 11],
  );
  assert.deepEqual(it.applied, [11]);
});

test("a snapshot waits for the writes before it", async () => {
  const it = new Bench();
  it.receive(app({ entries: [entry(1)] }));
  it.receive(snap(10));
  await settled();
  assert.deepEqual(it.installs, []);
  await it.sync();
  assert.equal(it.installs.length, 1);
});

test("a newer snapshot may come while one is being installed", async () => {
  const it = new Bench();
  it.receive(snap(10));
  await settled();
  it.receive(snap(20));
  it.receive(app({ index: 20, entries: [entry(21)], commit: 21 }));
  await settled();
  assert.equal(it.installs.length, 1);
  it.installs[0]!.done.resolve();
  await settled();
  await it.syncAll();
  assert.deepEqual(it.synced, []);
  it.installs[1]!.done.resolve();
  await settled();
  await it.syncAll();
  assert.deepEqual(it.failures, []);
  assert.deepEqual(it.synced, [21]);
  assert.deepEqual(it.applied, [21]);
});

test("very much that arrived is taken in by several turns, in order", () => {
  const it = new Bench();
  const big = (index: number): Entry => ({ ...entry(index), data: new Uint8Array(1_500_000) });
  for (let index = 0; index < 3; index++) {
    it.loop.receive(app({ index, entries: [big(index + 1)] }));
  }
  for (let turn = 1; turn <= 3; turn++) {
    for (const work of it.soon.splice(0)) work();
    assert.equal(it.writes.flatMap(({ entries }) => entries).length, turn);
  }
  assert.deepEqual(it.soon, []);
});

/** What reaches a leader, member 2, that is known so long after a proposal of member 3 came. */
async function forwardedAfter(ms: number): Promise<readonly (readonly [bigint, bigint])[]> {
  const it = new Bench();
  await it.lead();
  it.node.transferLeader(2n);
  it.loop.runPass();
  it.takeSent();
  const { prop, heartbeat } = MESSAGE_TYPE;
  it.receive(message({ type: prop, to: 1n, from: 3n, entries: [entry(0, 0)] }));
  assert.deepEqual(it.takeSent(), []);
  it.now += ms;
  it.receive(message({ type: heartbeat, to: 1n, from: 2n, term: 2, commit: 1 }));
  it.forwarded.retry();
  it.loop.runPass();
  const proposals = it.takeSent().filter(({ type }) => type === prop);
  return proposals.map(({ to, from }) => [to, from]);
}

test("proposals that came while nobody led reach the next leader", async () => {
  assert.deepEqual(await forwardedAfter(6000), [[2n, 3n]]);
});

test("a proposal that waited for long comes over nothing that was written since", async () => {
  assert.deepEqual(await forwardedAfter(6001), []);
});

/** Entries up to the index were acknowledged by member 2, and a quorum has them. */
async function commit(it: Bench, index: number): Promise<void> {
  await it.syncAll();
  it.receive(message({ type: MESSAGE_TYPE.appResp, to: 1n, from: 2n, term: 1, index }));
  await it.syncAll();
  assert.equal(it.node.status().commit, index);
}

test("a commit index that nobody waits for leaves with the next entries", async () => {
  const it = new Bench();
  await it.lead();
  it.propose("a");
  it.takeSent();
  await commit(it, 2);
  assert.deepEqual(it.takeSent(), []);
  it.propose("b");
  assert.deepEqual(
    it.takeSent().map(({ to, entries, commit }) => [to, entries.length, commit]),
    [
      [2n, 1, 2],
      [3n, 1, 2],
    ],
  );
});

test("a commit index that nothing follows leaves a moment later", async () => {
  const it = new Bench();
  await it.lead();
  it.propose("a");
  await commit(it, 2);
  it.takeSent();
  for (const sleeper of it.sleepers.splice(0)) sleeper.resolve();
  await settled();
  assert.deepEqual(
    it.takeSent().map(({ to, entries, commit }) => [to, entries.length, commit]),
    [
      [2n, 0, 2],
      [3n, 0, 2],
    ],
  );
});

test("a member that waits for what it proposed hears of its commit at once", async () => {
  const it = new Bench();
  await it.lead();
  it.receive(message({ type: MESSAGE_TYPE.prop, to: 1n, from: 3n, entries: [entry(0, 0)] }));
  it.takeSent();
  await commit(it, 2);
  assert.deepEqual(
    it.takeSent().map(({ to, commit }) => [to, commit]),
    [[3n, 2]],
  );
});

test("a member hears of each of its proposals at once, though more are under way", async () => {
  const it = new Bench();
  await it.lead();
  const prop = () => message({ type: MESSAGE_TYPE.prop, to: 1n, from: 3n, entries: [entry(0, 0)] });
  it.receive(prop());
  await it.syncAll();
  it.receive(prop());
  await it.syncAll();
  it.takeSent();
  await commit(it, 2);
  await commit(it, 3);
  assert.deepEqual(
    it.takeSent().map(({ to, commit }) => [to, commit]),
    [
      [3n, 2],
      [3n, 3],
    ],
  );
});

test("a message for which there is no space is reported as dropped", () => {
  const it = new Bench();
  const beat = message({ type: MESSAGE_TYPE.heartbeat, to: 1n, from: 2n, term: 1 });
  for (let i = 0; i < 10_000; i++) it.loop.receive(beat);
  assert.deepEqual(it.dropped, []);
  it.loop.receive(beat);
  assert.deepEqual(it.dropped, [beat]);
});

test("a follower whose disk blocks queues no further write, and still answers heartbeats", () => {
  const bench = new Bench();
  bench.receive(app({ entries: [entry(1)] }));
  bench.disk.isBlocking = true;
  const { heartbeat, heartbeatResp, preVote } = MESSAGE_TYPE;
  bench.receive(
    app({ index: 1, entries: [entry(2)] }),
    message({ type: preVote, to: 1n, from: 2n, term: 2, index: 2, logTerm: 1 }),
    message({ type: heartbeat, to: 1n, from: 2n, term: 1 }),
  );
  assert.deepEqual([bench.writes.length, bench.node.lastIndex], [1, 1]);
  assert.deepEqual(
    bench.takeSent().map(({ type }) => type),
    [heartbeatResp],
  );
});

test("a forwarded proposal carries the term in which it was proposed first", async () => {
  const bench = new Bench();
  bench.receive(app({ term: 3 }));
  await bench.syncAll();
  bench.propose("a");
  const proposals = () => bench.takeSent().filter(({ type }) => type === MESSAGE_TYPE.prop);
  const [first] = proposals();
  assert.equal(first?.logTerm, 3);
  bench.receive(app({ term: 4 }), { ...first, to: 1n });
  assert.equal(proposals()[0]?.logTerm, 3);
});

test("a proposal that waited for a transfer of the lead is taken when the transfer fails", async () => {
  const bench = new Bench();
  await bench.lead();
  bench.node.transferLeader(2n);
  bench.receive(message({ type: MESSAGE_TYPE.prop, to: 1n, from: 3n, entries: [entry(2)] }));
  assert.equal(bench.node.lastIndex, 1);
  for (let tick = 0; tick < 10; tick++) bench.loop.tick();
  assert.equal(bench.node.lastIndex, 2);
});

test("gathered requests wait for one write, also if further writes follow without a gap", async () => {
  const bench = new Bench();
  const forwarded = () => bench.takeSent().filter(({ type }) => type === MESSAGE_TYPE.prop).length;
  bench.receive(app({ entries: [entry(1)] }));
  bench.propose("a");
  bench.receive(app({ index: 1, entries: [entry(2)] }));
  assert.equal(forwarded(), 0);
  await bench.sync();
  assert.deepEqual([forwarded(), bench.writes.length], [1, 1]);
});

test("a candidate leads only when its own vote is durable (thesis §3.8)", async () => {
  const it = new Bench();
  it.receive(message({ type: MESSAGE_TYPE.timeoutNow, to: 1n, from: 2n }));
  for (const from of [2n, 3n]) {
    it.receive(message({ type: MESSAGE_TYPE.voteResp, to: 1n, from, term: 1 }));
  }
  assert.equal(it.node.status().softState.role, "candidate");
  await it.sync();
  assert.equal(it.node.status().softState.role, "leader");
});

test("the revoke of an expired lease is not forwarded to the next leader", async () => {
  const bench = new Bench();
  await bench.lead();
  const waiter = recorder();
  bench.loop.proposeAsLeader(REQUEST.leaseRevoke, EMPTY, waiter);
  bench.receive(app({ term: 3 }));
  await bench.syncAll();
  assert.deepEqual(waiter.told, [fail("notLeader").message]);
  assert.ok(!bench.takeSent().some(({ type }) => type === MESSAGE_TYPE.prop));
});
