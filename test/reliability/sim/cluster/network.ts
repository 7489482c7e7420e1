import { Prng } from "../../../../src/common/base/index.ts";
import type { PeerProxy } from "../late/proxy.ts";
import type { Clock } from "./clock.ts";
import { NarrowLink } from "../links/narrow-link.ts";

/** The state of the whole network. */
export interface NetworkConditions {
  /** Lost and doubled messages between members, per thousand. */
  readonly lostPerMille: number;
  readonly doubledPerMille: number;
  readonly delayMs: readonly [least: number, most: number];
  /** One message in this many takes ten times as long. */
  readonly lateOneIn: number;
  /** Whether messages to the same receiver keep their order. */
  readonly isOrdered: boolean;
  /** Connections of clients that break, per thousand messages. */
  readonly brokenPerMille: number;
  /** Whether a run that begins with these conditions has a `PeerProxy` until its faults end. */
  readonly hasProxy?: boolean;
}

export const GOOD_NETWORK: NetworkConditions = {
  lostPerMille: 0,
  doubledPerMille: 0,
  delayMs: [0.2, 1],
  lateOneIn: 50,
  isOrdered: true,
  brokenPerMille: 0,
};

/**
 * The network between members and clients. Each direction between two of them can be cut by itself.
 */
export class Network {
  conditions: NetworkConditions = GOOD_NETWORK;
  proxy: PeerProxy | undefined;
  readonly #clock: Clock;
  readonly #random: Prng;
  /** Number of cuts in each direction, and the time of the latest repair. */
  readonly #cuts = new Map<string, number>();
  readonly #mendedAt = new Map<string, number>();
  readonly #lastArrival = new Map<string, number>();
  /** Machines whose links to other members are slow, or hang until some time. */
  readonly lags = new Map<string, { readonly leastMs: number; readonly until: number }>();
  /** Each machine's one-way delay to a central site, through which the members' links lead. */
  readonly distancesMs = new Map<string, number>();
  /** Machines whose link to the other members has a limited rate, and its two directions. */
  readonly #narrow = new Map<string, { readonly in: NarrowLink; readonly out: NarrowLink }>();
  /** Machines whose append messages are lost, unless they are empty. */
  readonly losingEntries = new Set<string>();
  /** Called when a direction is cut. */
  readonly #onCut: (from: string, to: string) => void;
  /** The clocks of those machines that can be blocked, by their names. */
  readonly clocks = new Map<string, { readonly present: number }>();

  constructor(clock: Clock, seed: number, onCut: (from: string, to: string) => void = () => {}) {
    this.#clock = clock;
    this.#random = new Prng(seed);
    this.#onCut = onCut;
  }

  /** Several faults can cut the same direction. It is open again when all of them are repaired. */
  cut(from: string, to: string): void {
    const way = `${from}>${to}`;
    this.#cuts.set(way, (this.#cuts.get(way) ?? 0) + 1);
    this.#onCut(from, to);
  }

  mend(from: string, to: string): void {
    const way = `${from}>${to}`;
    const left = (this.#cuts.get(way) ?? 0) - 1;
    if (left > 0) {
      this.#cuts.set(way, left);
      return;
    }
    this.#cuts.delete(way);
    this.#mendedAt.set(way, this.#clock.now);
  }

  mendAll(): void {
    for (const way of this.#cuts.keys()) this.#mendedAt.set(way, this.#clock.now);
    this.#cuts.clear();
  }

  /** Limits the rate between a machine and all other members. Returns the direction towards it. */
  narrow(name: string, rate: { readonly mbitPerSecond: number }): NarrowLink {
    const link = { in: new NarrowLink(this.#clock, rate), out: new NarrowLink(this.#clock, rate) };
    this.#narrow.set(name, link);
    return link.in;
  }

  /** The link that limits the rate in this direction, if one does. */
  narrowLink(from: string, to: string): NarrowLink | undefined {
    return this.#narrow.get(to)?.in ?? this.#narrow.get(from)?.out;
  }

  isOpen(from: string, to: string): boolean {
    return !this.#cuts.has(`${from}>${to}`);
  }

  /** Time since when both directions are open; undefined if one is cut. */
  openSince(a: string, b: string): number | undefined {
    if (!this.isOpen(a, b) || !this.isOpen(b, a)) return undefined;
    const mended = (way: string) => this.#mendedAt.get(way) ?? 0;
    return Math.max(mended(`${a}>${b}`), mended(`${b}>${a}`));
  }

  /**
   * Milliseconds until each copy of a message between members arrives. Empty for a lost message.
   */
  arrivals(from: string, to: string, mayDouble: boolean): number[] {
    if (!this.isOpen(from, to) || this.#happens(this.conditions.lostPerMille)) return [];
    const first = this.#inOrder(from, to, this.delayBetween(from, to));
    if (!mayDouble || !this.#happens(this.conditions.doubledPerMille)) return [first];
    return [first, first + 5 * this.delay()];
  }

  /** Decides whether a connection breaks now. */
  breaks(from: string, to: string): boolean {
    return !this.isOpen(from, to) || this.#happens(this.conditions.brokenPerMille);
  }

  delay(): number {
    const [least, most] = this.conditions.delayMs;
    const ms = least + ((most - least) * this.#random.below(1000)) / 1000;
    return this.#random.oneIn(this.conditions.lateOneIn) ? 10 * ms : ms;
  }

  /**
   * How far a machine is ahead of the simulated time. What it sends after a blocking call leaves
   * only when that call has ended, or others would hear of something before it has happened.
   */
  aheadMs(name: string): number {
    return (this.clocks.get(name)?.present ?? this.#clock.now) - this.#clock.now;
  }

  /**
   * Milliseconds until a message or a call reaches another member, with the wait for its sender.
   * Nothing is lost on a link that hangs.
   */
  delayBetween(from: string, to: string): number {
    const lags = [from, to].flatMap((name) => this.lags.get(name) ?? []);
    const aheadMs = this.aheadMs(from);
    const leavesAt = this.#clock.now + aheadMs;
    const lagsMs = lags.map(({ leastMs, until }) => Math.max(leastMs, until - leavesAt));
    return aheadMs + this.delay() + this.distanceMs(from, to) + Math.max(0, ...lagsMs);
  }

  /** The part of the one-way delay between two members that never changes. */
  distanceMs(from: string, to: string): number {
    return (this.distancesMs.get(from) ?? 0) + (this.distancesMs.get(to) ?? 0);
  }

  /** The round trip between the two most distant machines, by their distances alone. */
  get longestRoundTripMs(): number {
    const [first = 0, second = 0] = [...this.distancesMs.values()].sort((a, b) => b - a);
    return 2 * (first + second);
  }

  #inOrder(from: string, to: string, delay: number): number {
    if (!this.conditions.isOrdered) return delay;
    const way = `${from}>${to}`;
    const arrival = Math.max(this.#lastArrival.get(way) ?? 0, this.#clock.now + delay);
    this.#lastArrival.set(way, arrival);
    return arrival - this.#clock.now;
  }

  #happens(perMille: number): boolean {
    return perMille > 0 && this.#random.below(1000) < perMille;
  }
}
