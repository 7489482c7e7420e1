/**
 * An unrelated server with the same cluster id, which is backed up into the same destination. Its
 * promises differ from those of `judge.ts`: no restore picks one of the two clusters without a
 * question, and neither's retention deletes an object of the other.
 */
import type { Event } from "../../../../src/apps/backup/steps/events.ts";
import { ArchiveError, readCatalog } from "../../../../src/storage/archive/index.ts";
import { planRestore } from "../../../../src/storage/archive/plans/restore-plan.ts";
import { Cluster } from "./cluster.ts";
import { type Environment, Process } from "./process.ts";
import { Store } from "./store.ts";
import { Violation, type World } from "./world.ts";

const MINUTE_MS = 60_000;
const END_MS = 12 * MINUTE_MS;

/** Runs two clusters on a store of their own. Rejects with a `Violation`. */
export async function shareDestination(
  world: World,
  keys: Environment["archive"]["keys"],
): Promise<void> {
  const store = new Store(world);
  /** The cluster that has written each snapshot and segment. */
  const writers = new Map<string, string>();
  const isEtcd = world.random.oneIn(3);
  // Servers of etcd are told apart only if the first has a snapshot when the second begins.
  const delayMs = !isEtcd && world.random.oneIn(2) ? 0 : world.between(MINUTE_MS, 3 * MINUTE_MS);
  for (const [at, name] of ["production", "staging"].entries()) {
    const cluster = new Cluster(world, name);
    for (const member of cluster.members) member.program = isEtcd ? "etcd" : "quord";
    const env: Environment = {
      world,
      cluster,
      archive: { store: new WatchedStore(world, store, { name, writers }), keys },
      snapshotIntervalMs: MINUTE_MS,
      retentionMs: 2 * MINUTE_MS,
      delayMs: 50,
      hangsUntilMs: 0,
      killOneIn: isEtcd ? 0 : world.pick([0, 100])!,
      watchPruning: (prune) => prune().then(throwViolation),
    };
    const untilMs = world.pick([4 * MINUTE_MS, END_MS])!;
    world.after(at * delayMs, () => keepBackingUp(env, name, untilMs));
  }
  for (let ms = 0; ms < END_MS; ms += 20_000) world.after(ms, () => checkQuestion(store, writers));
  await world.runUntil(END_MS);
}

/** Writes to the cluster, and backs it up by a service or by single runs. */
function keepBackingUp(env: Environment, name: string, untilMs: number): void {
  const { world, cluster, retentionMs } = env;
  const isOnce = world.random.oneIn(2);
  const start = (): void => {
    if (world.nowMs >= untilMs) return;
    const onEnd = (how: unknown): void => {
      if (how instanceof Error) throw new Violation(`${name} has ended: ${how.message}`);
      world.after(world.between(1000, MINUTE_MS), start);
    };
    const process = new Process(env, { name, isOnce, retentionMs, onEnd });
    world.after(untilMs - world.nowMs, () => process.end("killed"));
  };
  const pauseMs = world.between(2000, 20_000);
  for (let ms = 0; ms < untilMs; ms += pauseMs) world.after(ms, () => cluster.put());
  start();
}

/** A pruning reports its errors as an event. */
function throwViolation(event: Event): Event {
  if (event.kind === "pruned" && event.error instanceof Violation) throw event.error;
  return event;
}

async function checkQuestion(store: Store, writers: ReadonlyMap<string, string>): Promise<void> {
  if (new Set(writers.values()).size < 2) return;
  try {
    const { snapshot } = planRestore(await readCatalog({ store, keys: [] }), { kind: "latest" });
    throw new Violation(
      `"latest" is the state of ${writers.get(snapshot.name)}, without a question`,
    );
  } catch (error) {
    if (!(error instanceof ArchiveError && error.problem === "ambiguous")) throw error;
  }
}

interface Watch {
  readonly name: string;
  readonly writers: Map<string, string>;
}

/** One cluster's access to the shared objects. */
class WatchedStore extends Store {
  readonly #watch: Watch;

  constructor(world: World, { objects }: Store, watch: Watch) {
    super(world, objects);
    this.#watch = watch;
  }

  override async put(name: string, body: AsyncIterable<Uint8Array>): Promise<void> {
    await super.put(name, body);
    if (/\.(log|snapshot)$/.test(name)) this.#watch.writers.set(name, this.#watch.name);
  }

  override async delete(names: readonly string[]): Promise<void> {
    const { name: own, writers } = this.#watch;
    const foreign = names.find((name) => (writers.get(name) ?? own) !== own);
    if (foreign !== undefined) throw new Violation(`${own} deletes the other's ${foreign}`);
    await super.delete(names);
  }
}
