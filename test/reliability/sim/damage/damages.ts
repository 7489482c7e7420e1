import { type DamagedPart, Prng } from "../../../../src/common/base/index.ts";
import type { Damage } from "../../../../src/server/data-dir/index.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { Machine } from "../cluster/machine.ts";
import type { Operator } from "../cluster/operator.ts";
import type { Fault } from "../cluster/plan.ts";
import type { Incident } from "../progress/health.ts";
import { addStrayRole, alterValue, damageFile } from "./inject.ts";
import { type DamageKind, type FileDamage, isOfState } from "./plan.ts";

/** A running member must find its wrong state within three comparisons. */
const FOUND_MS = 6000;
/** After the last fault, all damaged members must be replaced within this time. */
const WHOLE_MS = 90_000;
/** The other members have a leader again after this time. */
const DOWN_MS = 1500;
const LOOK_MS = 100;

/** A member that the simulation has damaged. The case lasts until its successor votes. */
interface Case {
  readonly memberId: bigint | undefined;
  readonly part: DamagedPart;
  readonly incident: Incident;
  isFound: boolean;
}

/**
 * Damages a minority of the members, and has the operator replace each one that reports it. Any
 * other report of damage is a violation, in every plan.
 */
export class Damages {
  readonly #cluster: Cluster;
  readonly #operator: Operator;
  readonly #random: Prng;
  readonly #cases = new Map<Machine, Case>();

  constructor(cluster: Cluster, operator: Operator, seed: number) {
    this.#cluster = cluster;
    this.#operator = operator;
    this.#random = new Prng(seed);
    cluster.onDamage = (machine, damage) => this.#reported(machine, damage);
  }

  /** Causes the damage, if the cluster can bear it. An altered member is down for `fault.ms`. */
  cause(fault: Fault & { kind: DamageKind }, machine: Machine): void {
    const { kind, ms } = fault;
    if (!isOfState(kind)) return this.#damageFile(fault, kind, machine);
    const { machines, clock } = this.#cluster;
    if (this.#cases.size > 0 || machines.some(({ host }) => host === undefined)) return;
    if (kind === "earlierDisk") return void this.#putBack(fault, machine);
    const one = this.#open(fault, machine, "state");
    const expectFound = (): void => {
      if (!one.isFound) this.#cluster.violate(`${machine.name} runs on with a wrong state`);
    };
    if (kind === "strayRole") {
      addStrayRole(machine.host!.member!.state, () => clock.after(FOUND_MS, expectFound));
    } else {
      machine.crash("killed", ms);
      if (alterValue(machine.database!, this.#random)) clock.after(ms + FOUND_MS, expectFound);
      else clock.after(ms, () => this.#close(machine));
    }
  }

  /**
   * Starts a member on a copy of its disk that is `fault.ms` old. It must stop or catch up. No
   * write may be lost, so the disk only goes back if all others have applied what the member had.
   */
  async #putBack(fault: Fault, machine: Machine): Promise<void> {
    const { machines, clock, agreement, say } = this.#cluster;
    const one = this.#open(fault, machine, "log");
    const copy = machine.copyDisk();
    await clock.sleep(fault.ms);
    const { lastIndex } = machine.life!.member!.raftLog;
    machine.crash("killed", DOWN_MS + LOOK_MS);
    await clock.sleep(DOWN_MS);
    if (machines.every((other) => other === machine || hasApplied(other, lastIndex))) {
      say(machine.name, "gets an earlier disk");
      machine.putBack(copy, LOOK_MS);
    }
    const due = agreement.lastIndex;
    await clock.sleep(FOUND_MS);
    if (one.isFound) return;
    if (hasApplied(machine, due)) this.#close(machine);
    else this.#cluster.violate(`${machine.name} neither catches up nor says why`);
  }

  #open(fault: Fault, machine: Machine, part: DamagedPart): Case {
    const incident = { fault, machine: machine.name, from: fault.at, until: Infinity };
    const one = { memberId: machine.memberId, part, incident, isFound: false };
    this.#cluster.health.add(incident);
    this.#cases.set(machine, one);
    return one;
  }

  #close(machine: Machine): void {
    this.#cases.get(machine)!.incident.until = this.#cluster.clock.now;
    this.#cases.delete(machine);
  }

  /** Much damage hits free pages. So once a minority is damaged, the same members get more. */
  #damageFile(fault: Fault, kind: FileDamage, wanted: Machine): void {
    const hasRoom = this.#cases.size + 1 < this.#cluster.machines.length / 2;
    const machine = hasRoom || this.#cases.has(wanted) ? wanted : [...this.#cases.keys()][0];
    const file = machine?.database;
    if (machine === undefined || !file?.size || this.#cases.get(machine)?.isFound) return;
    if (!this.#cases.has(machine)) this.#open(fault, machine, "database");
    this.#cluster.say(machine.name, `gets a ${kind} ${damageFile(file, kind, this.#random)}`);
  }

  #reported(machine: Machine, damage: Damage | undefined): void {
    const one = this.#cases.get(machine);
    // The record is written in place, and one that cannot be read counts as damage of the state.
    const isTorn =
      machine.record === "interrupted" && damage?.reason.includes("its record is unreadable");
    const isTrue =
      one !== undefined &&
      one.memberId === machine.memberId &&
      (damage === undefined || damage.part === one.part || isTorn);
    if (!isTrue) {
      const what = damage?.reason ?? "it has halted";
      return this.#cluster.violate(`${machine.name} reports damage that it has not got: ${what}`);
    }
    if (one.isFound) return;
    one.isFound = true;
    this.#operator.replace(machine, () => this.#close(machine));
  }

  /**
   * Restarts the damaged members that have noticed nothing, since a start checks the whole file.
   * Resolves when each damaged member has either passed that check or been replaced. A member with
   * an earlier log needs no restart, because `#putBack` ends its case.
   */
  async finish(): Promise<void> {
    const { clock } = this.#cluster;
    for (const [machine, { isFound, part }] of this.#cases) {
      if (isFound || part === "log") continue;
      machine.database!.misplaced = undefined;
      machine.stop(0);
    }
    const until = clock.now + WHOLE_MS;
    const isOpen = ([{ host, isDown }, { isFound, part }]: [Machine, Case]): boolean =>
      isFound || part === "log" || isDown || host === undefined;
    while ([...this.#cases].some(isOpen)) {
      if (clock.now > until) return this.#cluster.violate("the cluster does not become whole");
      await clock.sleep(LOOK_MS);
    }
    for (const machine of this.#cases.keys()) this.#close(machine);
  }
}

function hasApplied({ host }: Machine, index: number): boolean {
  return (host?.member?.state.appliedIndex ?? 0) >= index;
}
