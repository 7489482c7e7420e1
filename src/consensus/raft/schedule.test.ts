/**
 * Runs groups with random schedules. Writes and applies end late. Messages are lost, repeated and
 * reordered, and outlive their senders. Members crash between any two steps, and lose what they
 * have not synced. The safety properties of figure 3 of the paper must hold after each step, and
 * when the faults end, all members must agree.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../common/base/index.ts";
import { Host, ids, newDisk } from "./testkit.ts";
import { type Entry, MESSAGE_TYPE, type Message } from "./types.ts";

const SEEDS = 6;
const STEPS = 800;
const SETTLE_ROUNDS_MAX = 400;
const CATCH_UP_ENTRIES = 2;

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
  #counter = 0;

  constructor(seed: number, { size, preVote }: { size: number; preVote: boolean }) {
    this.#prng = new Prng(seed);
    const config = {
      random: (bound: number) => this.#prng.below(bound),
      electionTicks: 5,
      heartbeatTicks: 1,
      messageBytesMax: 32,
      inflightMessagesMax: 4,
      inflightBytesMax: 32,
      preVote,
    };
    this.#hosts = ids(size).map((id) => new Host({ ...config, id }, newDisk(size)));
  }

  get committedCount(): number {
    return this.#committed.length;
  }

  step(): void {
    const host = this.#pick(this.#hosts);
    const stalled = this.#stalled?.host === host ? this.#stalled.part : undefined;
    const dice = this.#prng.below(100);
    if (dice < 20) host.node.tick();
    else if (dice < 32) host.node.propose([this.#uniqueBytes()]);
    else if (dice < 38) this.#read(host);
    else if (dice < 44) host.compact(CATCH_UP_ENTRIES);
    else if (dice < 50) this.#disturb(host);
    if (!this.#prng.oneIn(4)) this.#takeReady(host);
    while (stalled !== "disk" && !this.#prng.oneIn(3)) this.#send(host.endWrite());
    this.#check(host);
    while (stalled !== "apply" && this.#prng.oneIn(2)) this.#checkApplied(host.endApply());
    while (this.#network.length > 0 && !this.#prng.oneIn(3)) this.#carry();
  }

  /** Ends all faults. All members must then apply a new entry within a limited time. */
  settle(): void {
    const goal = Math.max(...this.#hosts.map(({ node }) => node.lastIndex)) + 1;
    for (let round = 0; this.#hosts.some(({ node }) => node.status().applied < goal); round++) {
      assert.ok(round < SETTLE_ROUNDS_MAX, "a member is behind");
      for (const host of this.#hosts) {
        host.node.tick();
        if (host.node.lastIndex < goal) host.node.propose([this.#uniqueBytes()]);
        while (host.hasWork) {
          this.#takeReady(host);
          this.#send(host.endWrite());
          this.#check(host);
          this.#checkApplied(host.endApply());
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
    else if (dice < 7) this.#stalled = { host, part: this.#pick(["disk", "apply", "link"]) };
    else if (this.#sent.length > 0) this.#network.push(this.#pick(this.#sent));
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
    for (const m of messages) this.#checkVote(m);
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
    const isStored =
      stored.term === term && stored.vote === (type === MESSAGE_TYPE.vote ? from : to);
    assert.ok(isStored || stored.term > term, "a vote is not durable");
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
    const { softState, term, commit } = host.node.status();
    if (softState.role === "leader") this.#checkLeader(host, term);
    for (let index = this.#committed.length + 1; index <= commit; index++) {
      const entry = host.node.log.entry(index)!;
      const copies = this.#hosts.filter(({ disk }) => disk.term(index) === entry.term);
      assert.ok(2 * copies.length > this.#hosts.length, "a committed entry is not durable");
      this.#committed.push({
        entry: { ...entry, data: Uint8Array.from(entry.data) },
        inTerm: term,
      });
    }
  }

  /** Election safety and leader completeness. Late votes can elect a leader of a past term. */
  #checkLeader({ node }: Host, term: number): void {
    assert.ok((this.#leaders.get(term) ?? node) === node, "two leaders in one term");
    this.#leaders.set(term, node);
    const last = this.#committed.findLast(({ inTerm }) => inTerm < term)?.entry;
    if (last === undefined || last.index < node.log.firstIndex) return;
    assert.equal(node.log.term(last.index), last.term, "the leader lacks a committed entry");
  }
}

for (const size of [1, 3, 5]) {
  for (const preVote of [true, false]) {
    test(`${size} members stay safe under random schedules, and agree (preVote: ${preVote})`, () => {
      let committed = 0;
      for (let seed = 1; seed <= SEEDS; seed++) {
        const world = new World(seed * 100 + size, { size, preVote });
        try {
          for (let i = 0; i < STEPS; i++) world.step();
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
