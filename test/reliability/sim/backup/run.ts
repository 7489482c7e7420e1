import { Cluster } from "./cluster.ts";
import { Drills } from "./drills.ts";
import { type Fault, FAULTS, numberedKey } from "./faults.ts";
import { Judge } from "./judge.ts";
import { Process, type Environment } from "./process.ts";
import { Restorer } from "./restorer.ts";
import { S3Front } from "./s3.ts";
import { Store } from "./store.ts";
import { Violation, World } from "./world.ts";

const MINUTE_MS = 60_000;
const FAULTS_END_MS = 14 * MINUTE_MS;
const END_MS = 20 * MINUTE_MS;
const LOOK_MS = 10_000;
const CLOCKS = [["leader"], ["writer"], ["store"], ["leader", "writer"]] as const;

export interface Result {
  readonly faults: readonly Fault[];
  readonly violation: string | undefined;
  readonly restores: number;
  readonly lines: readonly string[];
}

/** Runs one seed. It draws up to four kinds of fault, unless it is given some. */
export async function simulate(seed: number, faults?: readonly Fault[]): Promise<Result> {
  const run = new Run(seed, faults);
  // A restore and `verify` distrust times that lie in the future by their machine's clock.
  const { now } = Date;
  Date.now = () => run.world.dateMs;
  const violation = await run.play().then(
    () => undefined,
    (error: Error) => (error instanceof Violation ? error.message : error.stack),
  );
  Date.now = now;
  return { faults: run.faults, violation, restores: run.judge.restores, lines: run.world.lines };
}

/** A cluster, a store and a service that is started again whenever it ends. */
export class Run {
  readonly world: World;
  readonly cluster: Cluster;
  readonly store: Store;
  readonly env: Environment;
  readonly judge: Judge;
  readonly drills: Drills;
  readonly faults: readonly Fault[];
  readonly wrongClocks: (typeof CLOCKS)[number];
  service: Process;

  constructor(seed: number, faults?: readonly Fault[]) {
    const world = (this.world = new World(seed));
    const all = Object.keys(FAULTS) as Fault[];
    this.faults = faults ?? Array.from({ length: world.between(1, 4) }, () => world.pick(all)!);
    this.wrongClocks = world.pick(CLOCKS)!;
    this.cluster = new Cluster(world);
    const isS3 = this.faults.includes("drop") || this.faults.includes("page");
    this.store = isS3 ? new S3Front(world) : new Store(world);
    this.env = {
      world,
      cluster: this.cluster,
      archive: { store: this.store, keys: this.faults.includes("key") ? [numberedKey(0)] : [] },
      snapshotIntervalMs: world.pick([1, 2, 60])! * MINUTE_MS,
      retentionMs: 5 * MINUTE_MS,
      delayMs: 50,
      hangsUntilMs: 0,
      killOneIn: 0,
      watchPruning: (prune, timeline) => this.judge.watchPruning(prune, timeline),
    };
    const restorer = new Restorer(this.env, this.store);
    this.judge = new Judge(this.env, restorer);
    this.drills = new Drills(this.env, restorer);
    this.store.onFalseConfirmation = () => this.judge.harmed("some");
    this.service = this.#start();
  }

  async play(): Promise<void> {
    const { world } = this;
    this.#write();
    this.#look();
    world.after(MINUTE_MS, () => this.#fail());
    await world.runUntil(END_MS);
    const healthProblem = this.service.status.healthProblemAt(world.nowMs);
    if (healthProblem !== undefined)
      throw new Violation(`long after the last fault: ${healthProblem}`);
  }

  /**
   * A manual run with `--once`, and a short retention or none, unless the destination has lost the
   * record of the service's retention.
   */
  byHand(): void {
    const names = [...this.store.objects.keys()];
    if (this.judge.wasHarmed && !names.some((name) => name.includes("/retention-"))) return;
    const retentionMs = this.world.pick([undefined, 10_000]);
    const onEnd = (): void => {};
    const hand = new Process(this.env, { name: "by hand", isOnce: true, retentionMs, onEnd });
    this.judge.mayAsk ||= hand.isAlive && this.faults.some((fault) => fault !== "by-hand");
  }

  #start(): Process {
    const { world, env } = this;
    const onEnd = (how: unknown): void => {
      if (how instanceof Error) throw new Violation(`the service has ended: ${how.message}`);
      world.after(world.between(100, 5000), () => (this.service = this.#start()));
    };
    const { retentionMs } = env;
    return new Process(env, { name: "service", isOnce: false, retentionMs, onEnd });
  }

  /** The cluster is idle for minutes at times. */
  #write(): void {
    const { world } = this;
    for (let puts = world.between(1, 3); puts > 0; puts--) this.cluster.put();
    const pauseMs = world.random.oneIn(60) ? 5 * MINUTE_MS : 6000;
    world.after(world.between(1, pauseMs), () => this.#write());
  }

  #look(): void {
    this.world.after(LOOK_MS, () => this.judge.look(this.service).then(() => this.#look()));
  }

  async #fail(): Promise<void> {
    const { world } = this;
    if (world.nowMs > FAULTS_END_MS) return;
    const fault = world.pick(this.faults)!;
    world.note(`FAULT ${fault}`);
    await FAULTS[fault](this);
    world.after(world.between(1000, 3 * MINUTE_MS), () => this.#fail());
  }
}
