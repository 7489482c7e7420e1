/**
 * Runs groups with random schedules. Writes and applies end late. Messages are lost, repeated and
 * reordered, and outlive their senders. Members crash between any two steps, and lose what they
 * have not synced. In some groups the members keep changing. The safety properties of figure 3 of
 * the paper and their premises must hold after each step. In the end, all voters must agree.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_BYTES, Prng } from "../../common/base/index.ts";
import { decodeConfChange } from "../../wire/proto/index.ts";
import { Host, ids, isChange, isRefused, newDisk } from "./testkit.ts";
import { CONF_CHANGE_TYPE, type Entry, MESSAGE_TYPE, type Message } from "./types.ts";

const SEEDS = 4;
const STEPS_PER_HOST = 400;
const SETTLE_ROUNDS_MAX = 400;
const CATCH_UP_ENTRIES = 2;

const { addNode, addLearner, removeNode } = CONF_CHANGE_TYPE;

interface Group {
  readonly size: number;
  /** Hosts that are no members at first. Without any, the members never change. */
  readonly spares: number;
  readonly preVote: boolean;
}

/** The state of the whole group, and its checks. */
class World {
  readonly #prng: Prng;
  readonly #hosts: Host[];
  /** The messages that are under way, and all that were ever sent. */
  readonly #network: Message[] = [];
  readonly #sent: Message[] = [];
  /** The part of one member that makes no progress for now. */
  #stalled: { readonly host: Host; readonly part: "disk" | "apply" | "link" } | undefined;
  /** The only leader of each term. A restart makes a new node, which must not lead it again. */
  readonly #leaders = new Map<number, Host["node"]>();
  /** The content of each entry, by "term/index", and the term of the entry before it. */
  readonly #entries = new Map<string, string>();
  /** The committed entries from index 1 on, each with the term in which it was committed. */
  readonly #committed: { readonly entry: Entry; readonly inTerm: number }[] = [];
  /** For the context of each read, the highest index that was committed at the request. */
  readonly #reads = new Map<string, number>();
  /** The voters at first, and after each committed change. */
  readonly #voters: { readonly index: number; readonly ids: readonly bigint[] }[];
  /** The candidate that got each vote, by "term/voter". */
  readonly #votes = new Map<string, bigint>();
  readonly #hasChanges: boolean;
  #counter = 0;

  constructor(seed: number, { size, spares, preVote }: Group) {
    this.#prng = new Prng(seed);
    const config = {
      random: (bound: number) => this.#prng.below(bound),
      electionTicks: 5,
      heartbeatTicks: 1,
      messageBytesMax: 32,
      committedBytesMax: this.#pick([16, 256]),
      inflightMessagesMax: 4,
      inflightBytesMax: 32,
      preVote,
    };
    this.#hasChanges = spares > 0;
    this.#voters = [{ index: 0, ids: ids(size) }];
    this.#hosts = ids(size + spares).map((id) => new Host({ ...config, id }, newDisk(size)));
  }

  get committedCount(): number {
    return this.#committed.length;
  }

  step(): void {
    const host = this.#pick(this.#hosts);
    const stalled = this.#stalled?.host === host ? this.#stalled.part : undefined;
    const dice = this.#prng.below(100);
    if (dice < 20) host.node.tick();
    else if (dice < 32) this.#propose(host, stalled === "link" ? 4 : 1);
    else if (dice < 38) this.#read(host);
    else if (dice < 44) host.compact(this.#pick([0, CATCH_UP_ENTRIES]));
    else if (dice < 50) this.#disturb(host);
    else if (dice < 70 && this.#hasChanges) this.#proposeChange(host);
    if (!this.#prng.oneIn(4)) this.#takeReady(host);
    while (stalled !== "disk" && !this.#prng.oneIn(3)) this.#send(host.endWrite());
    this.#check(host);
    while (stalled !== "apply" && this.#prng.oneIn(2)) this.#apply(host);
    while (this.#network.length > 0 && !this.#prng.oneIn(3)) this.#carry();
  }

  /** Ends all faults. All voters must then apply a new entry within a limited time. */
  settle(): void {
    const goal = Math.max(...this.#hosts.map(({ node }) => node.lastIndex)) + 1;
    const isBehind = (id: bigint): boolean => this.#host(id).node.status().applied < goal;
    for (let round = 0; this.#votersAt(Infinity).some(isBehind); round++) {
      assert.ok(round < SETTLE_ROUNDS_MAX, "a member is behind");
      for (const host of this.#hosts) {
        host.node.tick();
        // A new member needs a snapshot that names it.
        host.compact(CATCH_UP_ENTRIES);
        if (host.node.status().softState.role === "leader") this.#propose(host, 1);
        while (host.hasWork) {
          this.#takeReady(host);
          this.#send(host.endWrite());
          this.#check(host);
          this.#apply(host);
        }
      }
      for (const m of this.#network.splice(0)) this.#deliver(m, "finished");
    }
  }

  #disturb(host: Host): void {
    const dice = this.#prng.below(10);
    if (dice < 2) this.#crash(host);
    else if (dice < 3) host.node.campaign();
    else if (dice < 4) host.node.transferLeader(this.#pick(this.#hosts).node.status().id);
    else if (dice < 5) host.node.applyUnstable(this.#prng.oneIn(2));
    else if (dice < 7) this.#stall(host);
    else if (this.#sent.length > 0) this.#network.push(this.#pick(this.#sent));
  }

  /** A leader that is cut off is left with entries that conflict with its successor's. */
  #stall(host: Host): void {
    // It must stay cut off until there is a successor.
    if (this.#stalled?.part === "link" && this.#prng.oneIn(2)) return;
    const leader = this.#hosts.find(({ node }) => node.status().softState.role === "leader");
    const part = this.#pick(["disk", "apply", "link"]);
    this.#stalled = { host: part === "link" ? this.#pick([host, leader ?? host]) : host, part };
  }

  #propose({ node }: Host, count: number): void {
    node.propose(Array.from({ length: count }, () => this.#uniqueBytes()));
  }

  #proposeChange({ node }: Host): void {
    const type = this.#pick([addNode, addNode, addLearner, removeNode]);
    const nodeId = this.#pick(ids(this.#hosts.length));
    node.proposeConfChange({ id: 0n, type, nodeId, context: EMPTY_BYTES });
  }

  #apply(host: Host): void {
    this.#checkApplied(host.endApply());
    this.#check(host);
  }

  #votersAt(index: number): readonly bigint[] {
    return this.#voters.findLast((change) => change.index <= index)!.ids;
  }

  /** The oldest unfinished write is lost, torn, or durable without its responses. */
  #crash(host: Host): void {
    if (this.#prng.oneIn(3)) host.endWrite();
    host.restart(this.#prng.below(3));
  }

  #pick<const T>(from: readonly T[]): T {
    return from[this.#prng.below(from.length)]!;
  }

  #host(id: bigint): Host {
    return this.#hosts[Number(id) - 1]!;
  }

  #uniqueBytes(): Uint8Array {
    const counter = ++this.#counter;
    return Uint8Array.of(counter >> 8, counter & 0xff);
  }

  #read({ node }: Host): void {
    const context = this.#uniqueBytes();
    this.#reads.set(context.join(), this.#committed.length);
    node.readIndex(context);
  }

  #takeReady(host: Host): void {
    if (!host.node.hasReady) return;
    const { messages, entries, readStates } = host.takeReady();
    this.#send(messages);
    for (const entry of entries) this.#checkEntry(host, entry);
    for (const { index, context } of readStates) {
      assert.ok(index >= this.#reads.get(context.join())!, "a read is too old");
    }
  }

  #send(messages: readonly Message[]): void {
    for (const m of messages) {
      this.#checkVote(m);
      this.#checkAcknowledgement(m);
      if (m.type !== MESSAGE_TYPE.readIndexResp) continue;
      assert.equal(this.#committed[m.index - 1]?.entry.term, m.term, "a read index is outdated");
    }
    this.#network.push(...messages);
    this.#sent.push(...messages);
  }

  /** Delivers a random message or loses it, and may keep a copy for later. */
  #carry(): void {
    const at = this.#prng.below(this.#network.length);
    const m = this.#network[at]!;
    if (!this.#prng.oneIn(10)) this.#network.splice(at, 1);
    const cutOff = this.#stalled?.part === "link" ? this.#stalled.host : undefined;
    const isCut = cutOff === this.#host(m.from) || cutOff === this.#host(m.to);
    this.#deliver(m, isCut || this.#prng.oneIn(10) ? "failed" : "finished");
  }

  #deliver(m: Message, outcome: "failed" | "finished"): void {
    if (outcome === "finished") this.#host(m.to).node.step(m);
    if (m.snapshot !== undefined) this.#host(m.from).node.reportSnapshot(m.to, outcome);
    this.#check(this.#host(m.to));
  }

  /** A vote, or a request for one, leaves only when no crash can undo the sender's own vote. */
  #checkVote({ type, from, to, term, reject }: Message): void {
    if (reject || (type !== MESSAGE_TYPE.vote && type !== MESSAGE_TYPE.voteResp)) return;
    const stored = this.#host(from).disk.initialState().hardState ?? { term: 0, vote: 0n };
    const vote = type === MESSAGE_TYPE.vote ? from : to;
    const isStored = stored.term === term && stored.vote === vote;
    assert.ok(isStored || stored.term > term, "a vote is not durable");
    assert.equal(this.#votes.get(`${term}/${from}`) ?? vote, vote, "two votes in one term");
    this.#votes.set(`${term}/${from}`, vote);
  }

  /** A follower acknowledges an entry only when its disk has the leader's. */
  #checkAcknowledgement({ type, from, term, index, reject }: Message): void {
    const leader = this.#leaders.get(term);
    if (reject || type !== MESSAGE_TYPE.appResp || leader?.status().term !== term) return;
    const { disk } = this.#host(from);
    if (disk.initialState().hardState!.term > term) return;
    if (index < Math.max(disk.firstIndex, leader.log.firstIndex)) return;
    assert.equal(disk.term(index), leader.log.term(index), "an acknowledged entry is not durable");
  }

  /** Log matching: an entry of one term and index has one content and one predecessor. */
  #checkEntry({ node }: Host, { term, index, data }: Entry): void {
    const name = `${term}/${index}`;
    const content = `${data.join()} after ${node.log.term(index - 1)}`;
    assert.equal(content, this.#entries.get(name) ?? content, "the logs do not match");
    this.#entries.set(name, content);
  }

  /** State machine safety: each member applies the entry that was first committed at an index. */
  #checkApplied(entries: readonly Entry[]): void {
    for (const { term, index, data } of entries) {
      const { entry } = this.#committed[index - 1]!;
      assert.ok(term === entry.term && data.join() === entry.data.join(), "the states differ");
    }
  }

  #check(host: Host): void {
    const { softState, term, commit, applied, configuration } = host.node.status();
    const voters = this.#votersAt(Math.max(applied, host.node.restoringIndex));
    assert.equal(configuration.voters.incoming.join(), voters.join(), "the voters differ");
    if (softState.role !== "follower") this.#checkOverlap(host, voters);
    if (softState.role === "leader") this.#checkLeader(host, voters);
    for (let index = this.#committed.length + 1; index <= commit; index++) {
      const entry = host.node.log.entry(index)!;
      const copies = voters.filter((id) => this.#host(id).disk.term(index) === entry.term);
      assert.ok(2 * copies.length > voters.length, "a committed entry is not durable");
      assert.equal(host.node.log.term(commit), term, "copies of an earlier term were counted");
      if (isChange(entry)) this.#noteChange(entry);
      this.#committed.push({
        entry: { ...entry, data: Uint8Array.from(entry.data) },
        inTerm: term,
      });
    }
  }

  #noteChange(entry: Entry): void {
    const before = this.#votersAt(entry.index);
    if (isRefused(entry, before)) return;
    const { type, nodeId } = decodeConfChange(entry.data);
    const isVoter = (id: bigint): boolean =>
      id === nodeId ? type === addNode : before.includes(id);
    this.#voters.push({ index: entry.index, ids: ids(this.#hosts.length).filter(isVoter) });
  }

  /** Quorums overlap only if their configurations are at most one change apart (thesis §4.1). */
  #checkOverlap({ node }: Host, voters: readonly bigint[]): void {
    const { id, applied, commit, lastIndex, softState } = node.status();
    assert.ok(voters.includes(id), "a member without a vote campaigns or leads");
    if (!this.#hasChanges) return;
    let changes = 0;
    for (let at = applied + 1; at <= lastIndex; at++) {
      if (!isChange(node.log.entry(at)!)) continue;
      assert.ok(at > commit || softState.role === "leader", "a candidate has a change to apply");
      changes++;
    }
    assert.ok(changes <= 1, "a member counts a quorum that is two changes behind its log");
  }

  /** Election safety and leader completeness. Late votes can elect a leader of a past term. */
  #checkLeader({ node }: Host, voters: readonly bigint[]): void {
    const { id, term } = node.status();
    if (!this.#leaders.has(term)) {
      const votes = voters.filter((one) => one === id || this.#votes.get(`${term}/${one}`) === id);
      assert.ok(2 * votes.length > voters.length, "a leader lacks the votes of a quorum");
    }
    assert.ok((this.#leaders.get(term) ?? node) === node, "two leaders in one term");
    this.#leaders.set(term, node);
    const last = this.#committed.findLast(({ inTerm }) => inTerm < term)?.entry;
    if (last === undefined || last.index < node.log.firstIndex) return;
    assert.equal(node.log.term(last.index), last.term, "the leader lacks a committed entry");
  }
}

for (const [size, spares] of [
  [1, 0],
  [3, 0],
  [5, 0],
  [1, 2],
  [3, 1],
] as const) {
  for (const preVote of [true, false]) {
    const who = `${size} ${spares > 0 ? "changing" : "fixed"} members`;
    test(`${who} stay safe under random schedules, and agree (preVote: ${preVote})`, () => {
      let committed = 0;
      for (let seed = 1; seed <= SEEDS; seed++) {
        const world = new World(seed * 100 + size, { size, spares, preVote });
        try {
          for (let i = 0; i < STEPS_PER_HOST * (size + spares); i++) world.step();
          committed += world.committedCount;
          world.settle();
        } catch (error) {
          throw new Error(`seed ${seed}`, { cause: error });
        }
      }
      assert.ok(committed > SEEDS * 10, `the schedules committed only ${committed} entries`);
    });
  }
}
