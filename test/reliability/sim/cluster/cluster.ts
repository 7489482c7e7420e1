import { Prng } from "../../../../src/common/base/index.ts";
import type { ClusterMember, MemberRole } from "../../../../src/state/cluster/index.ts";
import { type Bootstrap, foundByConfig } from "../../../../src/server/bootstrap/bootstrap.ts";
import type { Damage } from "../../../../src/server/data-dir/index.ts";
import type { Message } from "../../../../src/wire/proto/index.ts";
import { Claims } from "../claims/claims.ts";
import { ListedMachine } from "../listed/machine.ts";
import { isListed } from "../listed/plan.ts";
import { Health } from "../progress/health.ts";
import { configOf } from "../settings/config.ts";
import { Agreement } from "./agreement.ts";
import { Clock } from "./clock.ts";
import type { Life } from "./life.ts";
import { Machine } from "./machine.ts";
import { Network } from "./network.ts";
import { PeerLinks } from "./peer-links.ts";
import { FASTEST, type Plan } from "./plan.ts";
import { Trace } from "./trace.ts";

/** All machines, the network between them, and the checks that compare their members. */
export class Cluster {
  readonly clock = new Clock();
  readonly trace = new Trace(() => this.clock.now);
  readonly health = new Health();
  readonly network: Network;
  readonly agreement: Agreement;
  readonly claims: Claims;
  readonly machines: Machine[] = [];
  /** The last of `machines`, and one of the founders, if the plan has roles. */
  readonly replica: Machine | undefined;
  readonly follower: Machine | undefined;
  readonly violations: string[] = [];
  readonly founding: Bootstrap;
  readonly say = (who: string, what: string): void => this.trace.say(who, what);
  /** Takes each report of damage, see `LifeOptions.damaged`. */
  onDamage: (machine: Machine, damage: Damage | undefined) => void = () => {};
  /** Takes each message between members, just before its receiver does. */
  onArrival: (message: Message) => void = () => {};
  readonly plan: Plan;
  /** Set once disks may go back. From then on, no check compares the members. */
  mayDisagree = false;

  constructor(plan: Plan) {
    this.plan = plan;
    const random = new Prng(plan.seed ^ 0x5eed);
    this.network = new Network(this.clock, random.next());
    this.network.conditions = plan.conditions;
    this.agreement = new Agreement({
      say: (violation) => !this.mayDisagree && this.violate(violation),
      founders: plan.machines,
    });
    const fastest = plan.faults.some(({ kind }) => kind === "drift") ? FASTEST : 1;
    this.claims = new Claims({
      say: (violation) => this.violate(violation),
      mayDisagree: () => this.mayDisagree,
      agreement: this.agreement,
      fastest,
    });
    const Kind = isListed(plan) ? ListedMachine : Machine;
    for (let number = 1; number <= plan.machines + plan.spares; number++) {
      const isSpare = number > plan.machines;
      this.machines.push(new Kind(`m${number}`, this, random.next(), isSpare));
    }
    if (plan.hasRoles) {
      this.replica = new Kind(`m${this.machines.length + 1}`, this, random.next(), true);
      this.machines.push(this.replica);
      if (plan.machines > 1) this.follower = this.machines[random.below(plan.machines)];
    }
    this.founding = foundByConfig(configOf(plan, "m1"));
  }

  /** The machines that have a member. */
  get members(): Machine[] {
    return this.machines.filter(({ isSpare }) => !isSpare);
  }

  /** Starts the founding members. */
  boot(): void {
    for (const { name, id } of this.founding.members) {
      this.machines.find((machine) => machine.name === name)!.found(id);
    }
  }

  /** What a members file on every machine would say. */
  listedRole({ id }: ClusterMember): MemberRole | undefined {
    if (id === this.replica?.memberId) return "replica";
    return id === this.follower?.memberId ? "follower" : undefined;
  }

  violate(what: string): void {
    this.trace.say("!!!", what);
    this.violations.push(what);
  }

  /** The member that leads in the latest term, by its own account. */
  get leader(): Machine | undefined {
    let latest: Machine | undefined;
    let latestTerm = 0;
    for (const machine of this.machines) {
      const status = machine.life?.member?.raftStatus();
      if (status?.softState.role !== "leader") continue;
      this.agreement.leads(machine.name, status.term);
      if (status.term <= latestTerm) continue;
      latest = machine;
      latestTerm = status.term;
    }
    return latest;
  }

  /** Begins a defragmentation, if the machine's member serves. */
  defragment({ life }: Machine): void {
    if (life?.isServing !== true) return;
    if (life === this.leader?.life) this.health.leaderDefragmentedAt = this.clock.now;
    life.member?.spawn(life.member.defragment());
  }

  link(life: Life, inbox: Life["inbox"]): PeerLinks {
    const { network, clock } = this;
    return new PeerLinks(
      {
        network,
        name: life.name,
        peerOn: (machine) => {
          const peer = this.machines.find(({ name }) => name === machine)?.life;
          return peer?.isReachable === true ? peer : undefined;
        },
        now: () => clock.now,
        after: (ms, work) => clock.after(ms, () => life.arrive(work)),
        afterAnyway: (ms, work) => clock.after(ms, work),
        localNow: () => life.time.now(),
        say: (what) => this.say(life.name, what),
        sent: (message) => {
          if (life.isHalted) this.violate(`${life.name} sends a message after it has found damage`);
          this.claims.sent(life.member!, message);
          life.onSent(message);
          if (life.member) this.agreement.quorums.sent(life.name, life.member, message);
        },
        arrives: (message) => this.onArrival(message),
        removed: () => life.noteRemoval(),
      },
      inbox,
    );
  }

  /** Reports the end of a process to the other members, whose connections to it break. */
  gone(machine: Machine, id: bigint): void {
    for (const { name, life } of this.machines) {
      if (life === undefined || this.network.openSince(name, machine.name) === undefined) continue;
      const oneWayMs = this.network.delay() + this.network.distanceMs(name, machine.name);
      this.clock.at(machine.clock.present + 2 * oneWayMs, () => {
        const isBack = machine.life?.isReachable === true;
        if (!isBack && life.isReachable) life.arrive(() => life.inbox.reportGone(id));
      });
    }
  }
}
