import { Prng } from "../../../../src/common/base/index.ts";
import type { ClusterMember } from "../../../../src/state/cluster/index.ts";
import {
  type Line,
  lineOf,
  type MemberList,
  votingLines,
} from "../../../../src/state/member-list/index.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { Machine } from "../cluster/machine.ts";
import { Operator } from "../cluster/operator.ts";
import { ListedMachine } from "./machine.ts";
import type { Wipe } from "./plan.ts";

const LOOK_MS = 100;
/** On a sound disk, a member has committed its database file after this many looks. */
const STORED_LOOKS = 5;
/** A new list reaches each machine within this time. */
const DELIVERY_MS_MAX = 1500;
/** After the last fault, the members must be the listed ones within this time. */
const HEALING_MS = 60_000;

/** An operator who changes the members only by editing the list, and leaves repairs to them. */
export class ListOperator extends Operator {
  readonly #cluster: Cluster;
  readonly #machines: readonly ListedMachine[];
  readonly #random: Prng;
  readonly #wipes: readonly Wipe[];
  #list: MemberList = [];
  /**
   * The voters that all members are known to have stored. Each loss of a disk or a line empties
   * this, and the next one waits until the cluster is whole again. So no loss costs the quorum.
   */
  #voters: MemberList = [];
  #isFounded = false;
  #isOver = false;
  #urls = 0;

  constructor(cluster: Cluster, seed: number, wipes: readonly Wipe[]) {
    super(cluster, seed);
    this.#cluster = cluster;
    this.#machines = cluster.machines.filter((one) => one instanceof ListedMachine);
    this.#random = new Prng(seed ^ 0x115d);
    this.#wipes = wipes;
  }

  override found(): void {
    const { replica, clock } = this.#cluster;
    if (replica !== undefined) replica.isSpare = false;
    this.#list = this.#cluster.members.map((machine) => this.#newLine(machine));
    for (const machine of this.#machines) {
      machine.list = this.#list;
      machine.boot();
    }
    for (const wipe of this.#wipes) clock.at(wipe.at, () => this.#wipe(wipe));
    this.spawn(this.#watch());
  }

  override join(): void {
    this.#when(
      () => this.#isFounded,
      () => {
        const spare = this.#pick(this.#machines.filter(({ isSpare }) => isSpare));
        if (spare !== undefined) this.#publish([...this.#list, this.#newLine(spare)]);
      },
    );
  }

  override leave({ name }: Machine): void {
    this.#when(
      () => this.#voters.some((line) => line.name !== name && line.role === undefined),
      () => {
        if (lineOf(this.#list, name) === undefined) return;
        this.#voters = [];
        this.#publish(this.#list.filter((line) => line.name !== name));
      },
    );
  }

  override update(machine: Machine): void {
    const moved = (line: Line): Line =>
      line.name === machine.name ? this.#newLine(machine) : line;
    this.#when(
      () => lineOf(this.#voters, machine.name) !== undefined,
      () => this.#publish(this.#list.map(moved)),
    );
  }

  /** Only waits. A crash can erase the damage with its record, and then the member may stay. */
  override replace(machine: ListedMachine, done: () => void): void {
    const { database } = machine;
    if (database !== undefined) database.misplaced = undefined;
    machine.mayBeRemoved = true;
    this.#voters = [];
    this.#when(() => this.#voters.length > 0, done);
  }

  override async finish(): Promise<void> {
    const cluster = this.#cluster;
    const until = cluster.clock.now + HEALING_MS;
    this.#isOver = true;
    while (!(await this.#staysWhole())) {
      if (cluster.clock.now < until) continue;
      const states = this.#machines.map(({ name, process }) => {
        const { state = "down", waiting } = process?.observer.situation ?? {};
        return `${name} ${state} (${waiting?.text ?? "waits for nothing"})`;
      });
      return cluster.violate(`the members are not the listed ones: ${states.join(", ")}`);
    }
    await super.finish();
  }

  #wipe(wipe: Wipe): void {
    this.#when(
      () => this.#voters.length >= 3,
      () => {
        this.#voters = [];
        this.#pick(this.#machines.filter(({ isSpare }) => !isSpare))!.wipe(wipe);
      },
    );
  }

  #publish(lines: MemberList): void {
    const { clock, say } = this.#cluster;
    this.#list = lines.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    say("op", `lists ${this.#list.map(({ url }) => url)}`);
    for (const machine of this.#machines) {
      machine.isSpare = lineOf(lines, machine.name) === undefined;
      machine.mayBeRemoved ||= machine.isSpare;
      clock.after(this.#random.below(DELIVERY_MS_MAX), () => (machine.list = this.#list));
    }
  }

  #newLine(machine: Machine): Line {
    const { replica, follower } = this.#cluster;
    const line = { name: machine.name, url: `http://${machine.name}-${++this.#urls}:2380` };
    if (machine === replica) return { ...line, role: "replica" };
    return machine === follower ? { ...line, role: "follower" } : line;
  }

  async #watch(): Promise<void> {
    while (!this.#isOver) {
      if (await this.#staysWhole()) this.#voters = votingLines(this.#list);
      this.#isFounded ||= this.#cluster.members.every(({ memberId }) => memberId !== undefined);
    }
  }

  /** Whether the cluster is whole, and stays so until the members have stored what they know. */
  async #staysWhole(): Promise<boolean> {
    for (let looks = 0; looks < STORED_LOOKS; looks++) {
      await this.#cluster.clock.sleep(LOOK_MS);
      if (!this.#machines.every((machine) => this.#isInPlace(machine))) return false;
    }
    return true;
  }

  /** A listed machine is ready, and knows just the listed members. Any other one has no member. */
  #isInPlace({ list, isSpare, life, host, process }: ListedMachine): boolean {
    if (list !== this.#list) return false;
    if (isSpare) return life === undefined;
    if (host === undefined || process?.observer.situation.isReady !== true) return false;
    const members = host.member!.state.members.list();
    const isOnSoundDisk = host.time.diskDelay === undefined && host.time.diskFactor === 1;
    return (
      isOnSoundDisk && members.length === list.length && members.every((one) => this.#isListed(one))
    );
  }

  #isListed({ id, peerUrls, isLearner }: ClusterMember): boolean {
    const machine = this.#machines.find(({ memberId }) => memberId === id);
    const line = machine && lineOf(this.#list, machine.name);
    return line?.url === peerUrls[0] && isLearner === (line?.role === "replica");
  }

  /** Acts as soon as the condition holds, unless the faults are over before. */
  #when(holds: () => boolean, act: () => void): void {
    if (this.#isOver) return;
    if (holds()) act();
    else this.#cluster.clock.after(LOOK_MS, () => this.#when(holds, act));
  }

  #pick<T>(some: readonly T[]): T | undefined {
    return some[this.#random.below(Math.max(1, some.length))];
  }
}
