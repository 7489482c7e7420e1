import { Prng } from "../../../../src/common/base/index.ts";
import { MESSAGE_TYPE, type Message } from "../../../../src/wire/proto/index.ts";
import type { Clock } from "../cluster/clock.ts";

/** A message, snapshot or call that is on its way between two machines. */
export interface Held {
  readonly from: string;
  readonly to: string;
  /** The type of the message; undefined for a call. */
  readonly type: number | undefined;
  /** Gives it to the process that runs at `to` now. Returns false if there is none. */
  deliver(): boolean;
}

/** What releases a held message: a time, or an event at its sender or receiver. */
const MOMENTS = ["time", "start", "campaign", "lead", "change", "request"] as const;
type Moment = (typeof MOMENTS)[number];

/** The longest waits of those that a time releases. Each is equally likely. */
const WAITS_MS = [300, 2000, 15_000];
/** The same for the time from an event to the arrival. */
const LAGS_MS = [1, 10, 200];

/** One message in this many is delayed, and one in this many arrives now and again later. */
interface Odds {
  readonly delayed: number;
  readonly repeated: number;
}

const RARE: Odds = { delayed: 12, repeated: 1 };
const FREQUENT: Odds = { delayed: 200, repeated: 25 };
const ODDS: ReadonlyMap<number | undefined, Odds> = new Map([
  [MESSAGE_TYPE.preVote, RARE],
  [MESSAGE_TYPE.preVoteResp, RARE],
  [MESSAGE_TYPE.vote, RARE],
  [MESSAGE_TYPE.voteResp, RARE],
  [MESSAGE_TYPE.timeoutNow, RARE],
  [MESSAGE_TYPE.transferLeader, RARE],
  [MESSAGE_TYPE.snap, { ...RARE, delayed: 4 }],
  [MESSAGE_TYPE.readIndex, { ...FREQUENT, repeated: 5 }],
  [MESSAGE_TYPE.readIndexResp, { ...FREQUENT, repeated: 5 }],
  [undefined, { ...FREQUENT, repeated: 5 }],
]);

const ANSWERS: ReadonlyMap<number, number> = new Map([
  [MESSAGE_TYPE.preVote, MESSAGE_TYPE.preVoteResp],
  [MESSAGE_TYPE.vote, MESSAGE_TYPE.voteResp],
  [MESSAGE_TYPE.app, MESSAGE_TYPE.appResp],
  [MESSAGE_TYPE.heartbeat, MESSAGE_TYPE.heartbeatResp],
  [MESSAGE_TYPE.readIndex, MESSAGE_TYPE.readIndexResp],
]);

/**
 * A proxy between the members, which holds some of their messages for any time. Without a stream,
 * a member sends each message in its own POST, which names no process. So a message can outlast its
 * sender, reach a later process of its receiver, and arrive while the link between the two is cut.
 *
 * Only the length of a run bounds what is held.
 */
export class PeerProxy {
  readonly #clock: Clock;
  readonly #random: Prng;
  readonly #held = new Map<Held, Moment>();
  /** For each machine, the last term in which its present process has sent each type of request. */
  readonly #requested = new Map<string, Map<number, number>>();
  /** The messages that have been released, and have not arrived yet. */
  readonly #released = new Set<Held>();

  constructor(clock: Clock, seed: number) {
    this.#clock = clock;
    this.#random = new Prng(seed);
  }

  /** Decides whether a message arrives only late. */
  delays(type: number): boolean {
    return this.#random.oneIn((ODDS.get(type) ?? FREQUENT).delayed);
  }

  /** May hold a copy of something that arrives in time, but never of a proposal. */
  passed(held: Held): void {
    if (held.type === MESSAGE_TYPE.prop) return;
    if (this.#random.oneIn((ODDS.get(held.type) ?? FREQUENT).repeated)) this.hold(held);
  }

  /** May hold something that would otherwise be lost. */
  missed(held: Held): void {
    if (this.#random.oneIn(2)) this.hold(held);
  }

  hold(held: Held): void {
    const isAnswer = [...ANSWERS.values()].some((type) => type === held.type);
    const drawn = MOMENTS[this.#random.below(MOMENTS.length)]!;
    if (drawn === "time" || (drawn === "request" && !isAnswer)) this.#release(held, WAITS_MS);
    else this.#held.set(held, drawn);
  }

  /** A process has started on the machine. */
  started(machine: string): void {
    this.#requested.delete(machine);
    this.#happened("start", machine);
  }

  /** The machine's member has learned of a change of the members. */
  changed(machine: string): void {
    this.#happened("change", machine);
  }

  /** The first request of a term or process meets the answers to earlier ones. */
  sent(machine: string, { type, term }: Message): void {
    const answer = ANSWERS.get(type);
    const requested = this.#requested.get(machine) ?? new Map<number, number>();
    if (answer === undefined || requested.get(type) === term) return;
    this.#requested.set(machine, requested.set(type, term));
    for (const [held, moment] of this.#held) {
      if (moment === "request" && held.to === machine && held.type === answer) {
        this.#release(held, [1]);
      }
    }
    if (type === MESSAGE_TYPE.vote) this.#happened("campaign", machine);
    if (type === MESSAGE_TYPE.app) this.#happened("lead", machine);
  }

  /** Delivers all that is left, or drops it if its receiver is down. */
  flush(): void {
    const left = [...this.#released, ...this.#held.keys()];
    this.#released.clear();
    this.#held.clear();
    for (const held of left) held.deliver();
  }

  /** A third stay, so that some messages outlast several terms or processes. */
  #happened(moment: Moment, machine: string): void {
    for (const [held, awaited] of this.#held) {
      if (awaited !== moment || (held.from !== machine && held.to !== machine)) continue;
      if (!this.#random.oneIn(3)) this.#release(held, LAGS_MS);
    }
  }

  #release(held: Held, boundsMs: readonly number[]): void {
    this.#held.delete(held);
    this.#released.add(held);
    this.#clock.after(this.#random.below(boundsMs[this.#random.below(boundsMs.length)]!), () => {
      if (this.#released.delete(held) && !held.deliver()) this.#held.set(held, "start");
    });
  }
}
