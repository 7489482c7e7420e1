/**
 * Puts machines back to earlier copies of their disks. Writes may be lost then, so the usual checks
 * do not apply. These do:
 *
 * - No process dies, and no leader stops. A cluster that has answered since goes on taking writes.
 * - Linearizable reads show one history, and in the end all members that serve have the leader's.
 * - No snapshot replaces writes that the leader lacks.
 * - Nobody reports damage, unless a voter or the member itself has gone back.
 */
import { SLICE } from "../../../../src/common/base/index.ts";
import type { Damage } from "../../../../src/server/data-dir/index.ts";
import { Cluster, ELECTION_MS } from "../cluster/cluster.ts";
import type { Machine } from "../cluster/machine.ts";
import { GOOD_NETWORK } from "../cluster/network.ts";
import { Operator } from "../cluster/operator.ts";
import type { Plan } from "../cluster/plan.ts";
import type { Outcome } from "../cluster/run.ts";
import type { Disk } from "../disk.ts";
import { Clients } from "./clients.ts";
import type { Copies } from "./plan.ts";

/** By then, a leader without a quorum has stepped down. */
const DOWN_MS = 3 * ELECTION_MS;
const SETTLE_MS = 8 * ELECTION_MS;
const JOIN_MS = 60_000;
const LOCAL = { isSerializable: true };

export interface CopiesOutcome extends Outcome {
  /** The damage with which members have stopped, by the name of their machine. */
  readonly stopped: ReadonlyMap<string, Damage>;
}

/** Runs a plan that has `copies`, until its end or the first violation. */
export async function runCopies(plan: Plan): Promise<CopiesOutcome> {
  SLICE.nanoseconds = plan.sliceNanoseconds;
  const cluster = new Cluster(plan);
  const { clock, trace, violations } = cluster;
  const run = new CopiesRun(cluster, plan.copies!);
  let isOver = false;
  run.live(plan.seed).then(
    () => (isOver = true),
    (error: Error) => cluster.violate(`${error.stack}`),
  );
  await clock.runUntil(() => isOver || violations.length > 0);
  const state = cluster.leader?.life?.member?.state;
  return {
    ...run.clients.counts,
    violations,
    stopped: run.stopped,
    trace: trace.lines,
    digest: trace.digest(),
    revision: state?.store.currentRevision ?? 0,
    entries: state?.appliedIndex ?? 0,
  };
}

class CopiesRun {
  readonly clients: Clients;
  readonly stopped = new Map<string, Damage>();
  readonly #cluster: Cluster;
  readonly #steps: Copies;
  readonly #copies = new Map<Machine, Disk>();
  readonly #wentBack = new Set<Machine>();
  /** The keys of the machines that have kept their disks, from before the others went back. */
  readonly #kept = new Map<Machine, ReadonlySet<string> | undefined>();

  constructor(cluster: Cluster, steps: Copies) {
    this.#cluster = cluster;
    this.#steps = steps;
    this.clients = new Clients(cluster);
    cluster.onDamage = (machine, damage) => damage && this.#reported(machine, damage);
  }

  async live(seed: number): Promise<void> {
    const { clock, machines, network } = this.#cluster;
    const { clients } = this;
    const steps = this.#steps;
    await this.#found(seed);
    for (const machine of machines) {
      this.#copies.set(machine, machine.copyDisk());
      await clients.write(steps.writesApart);
    }
    await this.#restartLeader(steps.lostElections);
    await clients.write(steps.lostWrites);
    await clock.sleep(ELECTION_MS);
    const down = await this.#putBack();
    // A member must also find out if no client asks it.
    if (seed % 2 === 1) for (const machine of machines) void clients.keepReading(machine);
    await clients.write(steps.absentWrites);
    await this.#restartLeader(steps.absentElections);
    this.#cluster.say("***", "the absent machines return");
    network.mendAll();
    for (const [machine, id] of down) machine.found(id);
    await clock.sleep(SETTLE_MS);
    await this.#judge();
  }

  async #found(seed: number): Promise<void> {
    const cluster = this.#cluster;
    cluster.boot();
    const operator = new Operator(cluster, seed);
    operator.keep(cluster.replica!);
    while (cluster.machines.some(({ host }) => host === undefined)) {
      if (cluster.clock.now > JOIN_MS) throw new Error("the cluster does not start");
      await cluster.clock.sleep(ELECTION_MS);
    }
    await operator.finish();
    await this.clients.write(3);
  }

  async #restartLeader(times: number): Promise<void> {
    for (let i = 0; i < times; i++) {
      this.#cluster.leader?.crash("killed", ELECTION_MS);
      await this.#cluster.clock.sleep(SETTLE_MS);
    }
  }

  /** Resolves to the machines that are down, with their members' ids. */
  async #putBack(): Promise<Map<Machine, bigint>> {
    const { machines, network, clock, say } = this.#cluster;
    const { fates } = this.#steps;
    for (const machine of machines.filter((_, i) => fates[i] !== "back")) {
      this.#kept.set(machine, await this.clients.keysAt(machine, LOCAL));
    }
    say("***", `disks go back: ${JSON.stringify(this.#steps)}`);
    const down = new Map<Machine, bigint>();
    for (const [i, machine] of machines.entries()) {
      if (fates[i] === "back") {
        machine.putBack(this.#copies.get(machine)!, DOWN_MS);
        this.#wentBack.add(machine);
      } else if (fates[i] === "down") {
        down.set(machine, machine.memberId!);
        machine.retire();
      } else if (fates[i] === "cut off") {
        for (const { name } of machines) {
          network.cut(name, machine.name);
          network.cut(machine.name, name);
        }
      }
    }
    await clock.sleep(DOWN_MS);
    this.clients.known.clear();
    return down;
  }

  #reported(machine: Machine, damage: Damage): void {
    const cluster = this.#cluster;
    const hasCause = [...this.#wentBack].some((one) => one === machine || one !== cluster.replica);
    const leads = machine.life?.member?.raftStatus().softState.role === "leader";
    if (!hasCause) cluster.violate(`${machine.name} stops without a cause: ${damage.reason}`);
    if (leads) cluster.violate(`the leader ${machine.name} stops: ${damage.reason}`);
    this.stopped.set(machine.name, damage);
  }

  async #judge(): Promise<void> {
    const cluster = this.#cluster;
    const { clients } = this;
    cluster.network.conditions = GOOD_NETWORK;
    if (!(await clients.write(1))) return cluster.violate("the cluster takes no writes");
    await cluster.clock.sleep(SETTLE_MS);
    const leaders = (await clients.keysAt(cluster.leader!, LOCAL))!;
    for (const machine of cluster.machines) {
      const { name } = machine;
      const keys = await clients.keysAt(machine, LOCAL);
      if (this.stopped.has(name)) {
        if (keys !== undefined) cluster.violate(`${name} serves after it has stopped`);
      } else if (keys === undefined) cluster.violate(`${name} neither serves nor says why`);
      else if ([...keys].join() !== [...leaders].join()) {
        cluster.violate(`${name} serves another history than the leader`);
      } else if ([...(this.#kept.get(machine) ?? [])].some((key) => !keys.has(key))) {
        cluster.violate(`${name} has given up writes that the leader lacks`);
      }
    }
  }
}
