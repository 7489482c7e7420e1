import { type DamagedPart, Prng } from "../../../../src/common/base/index.ts";
import type { Damage } from "../../../../src/server/data-dir/index.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { Machine } from "../cluster/machine.ts";
import type { Operator } from "../cluster/operator.ts";
import { addStrayRole, alterValue, damageFile } from "./inject.ts";
import type { DamageKind, FileDamage } from "./plan.ts";

/** A running member must find its wrong state within three comparisons. */
const FOUND_MS = 6000;
/** After the last fault, all damaged members must be replaced within this time. */
const WHOLE_MS = 90_000;
const LOOK_MS = 100;

/** A member that the simulation has damaged. The case lasts until its successor votes. */
interface Case {
  readonly memberId: bigint | undefined;
  readonly part: DamagedPart;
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

  /** Causes the damage, if the cluster can bear it. An altered member is down for `ms`. */
  cause(kind: DamageKind, machine: Machine, ms: number): void {
    if (kind !== "alteredValue" && kind !== "strayRole") return this.#damageFile(kind, machine);
    const { machines, clock } = this.#cluster;
    if (this.#cases.size > 0 || machines.some(({ host }) => host === undefined)) return;
    const one: Case = { memberId: machine.memberId, part: "state", isFound: false };
    const expectFound = (): void => {
      if (!one.isFound) this.#cluster.violate(`${machine.name} runs on with a wrong state`);
    };
    if (kind === "strayRole") {
      addStrayRole(machine.host!.member!.state, () => clock.after(FOUND_MS, expectFound));
    } else {
      machine.crash("killed", ms);
      if (!alterValue(machine.database!, this.#random)) return;
      clock.after(ms + FOUND_MS, expectFound);
    }
    this.#cases.set(machine, one);
  }

  /** Much damage hits free pages. So once a minority is damaged, the same members get more. */
  #damageFile(kind: FileDamage, wanted: Machine): void {
    const hasRoom = this.#cases.size + 1 < this.#cluster.machines.length / 2;
    const machine = hasRoom || this.#cases.has(wanted) ? wanted : [...this.#cases.keys()][0];
    const file = machine?.database;
    if (machine === undefined || !file?.size || this.#cases.get(machine)?.isFound) return;
    this.#cases.set(machine, { memberId: machine.memberId, part: "database", isFound: false });
    this.#cluster.say(machine.name, `gets a ${kind} ${damageFile(file, kind, this.#random)}`);
  }

  #reported(machine: Machine, damage: Damage | undefined): void {
    const one = this.#cases.get(machine);
    const isTrue =
      one !== undefined &&
      one.memberId === machine.memberId &&
      (damage === undefined || damage.part === one.part);
    if (!isTrue) {
      const what = damage?.reason ?? "it has halted";
      return this.#cluster.violate(`${machine.name} reports damage that it has not got: ${what}`);
    }
    if (one.isFound) return;
    one.isFound = true;
    this.#operator.replace(machine, () => this.#cases.delete(machine));
  }

  /**
   * Restarts the damaged members that have noticed nothing, since a start checks the whole file.
   * Resolves when each damaged member has either passed that check or been replaced.
   */
  async finish(): Promise<void> {
    const { clock } = this.#cluster;
    for (const [machine, { isFound }] of this.#cases) {
      if (isFound) continue;
      machine.database!.misplaced = undefined;
      machine.stop(0);
    }
    const until = clock.now + WHOLE_MS;
    const isOpen = ([{ host, isDown }, { isFound }]: [Machine, Case]): boolean =>
      isFound || isDown || host === undefined;
    while ([...this.#cases].some(isOpen)) {
      if (clock.now > until) return this.#cluster.violate("the cluster does not become whole");
      await clock.sleep(LOOK_MS);
    }
    this.#cases.clear();
  }
}
