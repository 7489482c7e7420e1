/**
 * Times the replacement of a lost leader, in simulated time. Each voter is the production raft over
 * a model of its disk and links, with or without quord's early elections. Without them it has only
 * raft's random timeouts, as etcd has.
 */
import { Clock } from "../../../../test/reliability/sim/cluster/clock.ts";
import { EMPTY_BYTES, Prng } from "../../../common/base/index.ts";
import { MemoryStorage, MESSAGE_TYPE, type Message, RawNode } from "../../raft/index.ts";
import { Elections, type ElectionsOptions } from "./elections.ts";
import { Leadership, type LeadershipOptions } from "./leadership.ts";
import { PreVoteOrder, withOrder } from "./pre-vote-order.ts";

const DEFAULTS = { diskMs: 2, tickMs: 100, electionMs: 1000, preVote: true };

export interface Scenario {
  readonly voters: number;
  readonly roundTripMs: number;
  /** A killed process refuses connections, and a member that is cut off is only silent. */
  readonly fault: "kill" | "cut";
  /** By default all links have the round trip. Else each has a random part, or none within a site. */
  readonly distances?: "random" | "three sites";
  /** Each message takes up to this share longer. */
  readonly jitter?: number;
  /** Whether the leader has entries under way, so that the logs of the others differ. */
  readonly isWriting?: boolean;
  /** How many of the voters have only raft's timeouts. */
  readonly plainVoters?: number;
  readonly preVote?: boolean;
  /** How long a synced write takes. */
  readonly diskMs?: number;
  readonly tickMs?: number;
  readonly electionMs?: number;
}

/** The time from the fault to the first commit of the leader that stays. */
export interface Figures {
  readonly meanMs: number;
  readonly p95Ms: number;
  /** The share of the trials that took more than one term. */
  readonly repeated: number;
}

export async function measure(scenario: Scenario, trials: number): Promise<Figures> {
  const times: number[] = [];
  let repeated = 0;
  for (let seed = 1; seed <= trials; seed++) {
    const { ms, terms } = await new Trial(scenario, seed).run();
    times.push(ms);
    if (terms > 1) repeated++;
  }
  times.sort((a, b) => a - b);
  return {
    meanMs: Math.round(times.reduce((sum, ms) => sum + ms) / trials),
    p95Ms: Math.round(times[Math.floor(0.95 * trials)]!),
    repeated: repeated / trials,
  };
}

class Trial {
  readonly clock = new Clock();
  readonly random: Prng;
  readonly settings: Scenario & typeof DEFAULTS;
  readonly ids: bigint[];
  /** The latest term in which a leader has committed, and when it first did. */
  led = { term: 0, at: 0 };
  /** In random order. The first one is the leader that is lost. */
  readonly #voters: Voter[];
  readonly #lengths: number[];
  readonly #arrivals: number[] = [];
  #lost: Voter | undefined;

  constructor(scenario: Scenario, seed: number) {
    const { voters, plainVoters = 0 } = scenario;
    this.random = new Prng(seed);
    this.settings = { ...DEFAULTS, ...scenario };
    this.ids = Array.from({ length: voters }, (_, i) => BigInt(i + 1));
    const left = [...this.ids];
    const order = this.ids.flatMap(() => left.splice(this.random.below(left.length), 1));
    this.#voters = order.map(
      (id, i) => new Voter(id, this, { isPlain: voters - i <= plainVoters }),
    );
    this.#lengths = Array.from({ length: voters ** 2 }, () => this.share());
  }

  share(): number {
    return this.random.below(1000) / 1000;
  }

  async run(): Promise<{ ms: number; terms: number }> {
    const { clock, settings } = this;
    const { tickMs, electionMs, roundTripMs, fault, isWriting } = settings;
    const leader = this.#voters[0]!;
    leader.node.campaign();
    leader.wake();
    await clock.runUntil(() => this.led.term > 0);
    for (const voter of this.#voters) clock.after(this.share() * tickMs, () => voter.tick());
    const lostAt = clock.now + roundTripMs + (2 + this.share()) * tickMs;
    clock.at(lostAt, () => {
      this.#lost = leader;
      if (isWriting) leader.node.propose([EMPTY_BYTES]);
      for (const m of leader.node.ready().messages) if (this.random.oneIn(2)) this.#carry(m);
      if (fault === "cut") return;
      // The streams break, and then a new connection is refused.
      for (const voter of this.#voters.slice(1)) {
        clock.after(3 * this.#delayMs(leader.id, voter.id), () => voter.elections?.gone(leader.id));
      }
    });
    const isOver = (): boolean =>
      this.led.term > 1 &&
      clock.now > this.led.at + electionMs / 2 &&
      this.#voters.every(({ node }) => node.status().term <= this.led.term);
    await clock.runUntil(isOver);
    return { ms: this.led.at - lostAt, terms: this.led.term - 1 };
  }

  send(m: Message): void {
    if (m.from !== this.#lost?.id && m.to !== this.#lost?.id) this.#carry(m);
  }

  #carry(m: Message): void {
    const to = this.#voters.find(({ id }) => id === m.to);
    // The message is for the local storage.
    if (to === undefined) return;
    const link = Number(m.from) * this.ids.length + Number(m.to);
    const at = Math.max(this.#arrivals[link] ?? 0, this.clock.now + this.#delayMs(m.from, m.to));
    this.#arrivals[link] = at;
    this.clock.at(at, () => to.receive(m));
  }

  #delayMs(from: bigint, to: bigint): number {
    const { roundTripMs, distances, jitter = 0 } = this.settings;
    let share = 1;
    if (distances === "random") share = this.#lengths[Number(from * to)]!;
    if (distances === "three sites" && from % 3n === to % 3n) share = 0;
    return (0.2 + (share * roundTripMs) / 2) * (1 + jitter * this.share());
  }
}

class Voter {
  readonly id: bigint;
  readonly node: RawNode;
  readonly elections: Elections | undefined;
  readonly #trial: Trial;
  readonly #storage = new MemoryStorage();
  readonly #leadership: Leadership;
  readonly #order: PreVoteOrder | undefined;
  #writtenAt = 0;

  constructor(id: bigint, trial: Trial, { isPlain }: { readonly isPlain: boolean }) {
    const { clock, random, settings, ids } = trial;
    this.id = id;
    this.#trial = trial;
    const confState = { ...this.#storage.initialState().confState, voters: ids };
    this.#storage.applySnapshot({ meta: { index: 1, term: 0, confState }, data: EMPTY_BYTES });
    this.node = new RawNode({
      id,
      storage: this.#storage,
      electionTicks: Math.floor(settings.electionMs / settings.tickMs),
      heartbeatTicks: 1,
      random: (bound) => random.below(bound),
      messageBytesMax: 1024,
      inflightMessagesMax: 16,
      asyncStorageWrites: true,
      checkQuorum: true,
      preVote: settings.preVote,
    });
    const parts = {
      ...settings,
      memberId: id,
      node: this.node,
      time: { now: () => clock.now, sleep: (ms: number) => clock.sleep(ms) },
      wallMs: () => clock.now,
      state: { members: { list: () => ids.map((one) => ({ id: one })) } },
      network: { activeSince: () => 0 },
      logger: { info: () => {} },
      roleOf: () => undefined,
      isWritingLog: () => clock.now < this.#writtenAt,
      isStopped: () => false,
      wake: () => this.wake(),
      deliver: (m: Message) => this.#step(m),
    };
    const leadership = new Leadership(parts as unknown as LeadershipOptions);
    this.#leadership = leadership;
    if (isPlain) return;
    this.elections = new Elections({ ...parts, leadership } as unknown as ElectionsOptions);
    this.#order = new PreVoteOrder(parts);
  }

  tick(): void {
    if (this.elections === undefined) this.node.tick();
    this.elections?.tickRaft();
    this.elections?.ticked();
    this.wake();
    this.#trial.clock.after(this.#trial.settings.tickMs, () => this.tick());
  }

  receive(m: Message): void {
    this.elections?.heard(m);
    if (this.#order === undefined) this.#step(m);
    else this.#order.receive(m);
  }

  #step(m: Message): void {
    this.node.step(m);
    this.wake();
  }

  #send(m: Message): void {
    this.#trial.send(m.type === MESSAGE_TYPE.preVote && this.#order ? withOrder(m) : m);
  }

  wake(): void {
    if (!this.node.hasReady) return;
    const trial = this.#trial;
    const { clock } = trial;
    const { softState, entries, messages, mustSync } = this.node.ready();
    if (softState !== undefined && this.#leadership.change(softState)) this.elections?.cancel();
    if (softState?.role === "preCandidate") this.#order?.asked();
    this.#storage.append(entries);
    if (mustSync) this.#writtenAt = Math.max(clock.now, this.#writtenAt) + trial.settings.diskMs;
    for (const m of messages) {
      this.#send(m);
      for (const one of m.responses) {
        clock.at(this.#writtenAt, () => (one.to === this.id ? this.#step(one) : this.#send(one)));
      }
    }
    const term = this.node.log.term(this.node.log.committed)!;
    if (term > trial.led.term) trial.led = { term, at: clock.now };
  }
}
