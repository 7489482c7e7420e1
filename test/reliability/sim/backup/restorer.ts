/**
 * Restores with the real catalog, plan and fallback. Also computes, from the stored bytes alone,
 * which states could be restored.
 */
import { text } from "node:stream/consumers";
import {
  type Archive,
  type Catalog,
  cutsAt,
  type DataObject,
  readEntries,
  readSnapshot,
  type RestorePlan,
  type Segment,
  type Snapshot,
  type Target,
  type Timeline,
  withFallback,
} from "../../../../src/storage/archive/index.ts";
import type { Entry } from "../../../../src/wire/proto/index.ts";
import { applied, type Cluster, type Moment, type State } from "./cluster.ts";
import type { Environment } from "./process.ts";
import { Store, type Stored } from "./store.ts";
import { Violation } from "./world.ts";

export class Restorer {
  readonly store: Store;
  readonly #env: Environment;
  readonly #cluster: Cluster;
  /** Each object is decoded once. */
  readonly #states = new WeakMap<Stored, State>();
  readonly #entries = new WeakMap<Stored, readonly Entry[]>();

  constructor(env: Environment, { objects }: Store) {
    this.#env = env;
    this.#cluster = env.cluster;
    this.store = new Store(env.world, objects);
  }

  get archive(): Archive {
    return { store: this.store, keys: this.#env.archive.keys };
  }

  /** Undefined if the stamps within a segment are ambiguous. Rejects as a restore does. */
  restore(
    catalog: Catalog,
    target: Target,
    timeline?: string,
    keys = this.archive.keys,
  ): Promise<Moment | undefined> {
    const replay = (plan: RestorePlan) => this.#replay(plan, target);
    return withFallback({ store: this.store, keys }, catalog, { target, timeline }, replay);
  }

  /** Reads an object as a replay would. Rejects with an `ArchiveError` if it is missing or bad. */
  async read(object: DataObject): Promise<void> {
    await (object.kind === "snapshot" ? this.#stateOf(object) : this.#entriesOf(object));
  }

  /** The moments to which the unharmed objects of a timeline lead. */
  async reachable({ snapshots, segments }: Timeline): Promise<Set<Moment>> {
    const isWhole = ({ name }: DataObject): boolean =>
      this.store.objects.get(name)?.harm === undefined;
    const whole = segments.filter(isWhole);
    const moments = new Set<Moment>();
    for (const snapshot of snapshots.filter(isWhole)) {
      const first = this.#momentOf(await this.#stateOf(snapshot));
      let lastIndex = first.index;
      for (const segment of whole) {
        if (segment.firstIndex <= lastIndex + 1) lastIndex = Math.max(lastIndex, segment.lastIndex);
      }
      for (const moment of first.life.moments.slice(first.index - 1, lastIndex))
        moments.add(moment);
    }
    return moments;
  }

  async #replay(plan: RestorePlan, target: Target): Promise<Moment | undefined> {
    let state = await this.#stateOf(plan.snapshot);
    const log: Entry[] = [];
    for (const segment of plan.segments) {
      const lastIndex = log.at(-1)?.index ?? state.index;
      log.push(...(await this.#entriesOf(segment)).filter(({ index }) => index > lastIndex));
    }
    let lastIndex = Infinity;
    if (target.kind === "time") {
      const afterIndex = Math.max(plan.sureIndex, state.index);
      const open = log.filter(({ index }) => index > afterIndex && index <= plan.lastIndex);
      const cuts = cutsAt(open, afterIndex, target.timeMs);
      if (cuts.length > 1) return undefined;
      lastIndex = cuts[0]!;
    }
    for (const entry of log.filter(({ index }) => index <= lastIndex)) {
      if (target.kind === "revision" && state.revision >= target.revision) break;
      state = applied(state, entry);
    }
    return this.#momentOf(state);
  }

  #momentOf({ index, sum }: State): Moment {
    const moment = this.#cluster.bySum.get(sum);
    if (moment !== undefined) return moment;
    throw new Violation(`a restore to entry ${index} gives a state that the cluster never had`);
  }

  async #stateOf(snapshot: Snapshot): Promise<State> {
    const stored = this.store.objects.get(snapshot.name)!;
    if (!this.#states.has(stored)) {
      const { file } = await readSnapshot(this.archive, snapshot);
      this.#states.set(stored, JSON.parse(await text(file)));
    }
    return this.#states.get(stored)!;
  }

  async #entriesOf(segment: Segment): Promise<readonly Entry[]> {
    const stored = this.store.objects.get(segment.name)!;
    if (!this.#entries.has(stored)) {
      const batches = readEntries(this.archive, [segment], segment.firstIndex - 1);
      this.#entries.set(stored, (await Array.fromAsync(batches)).flat());
    }
    return this.#entries.get(stored)!;
  }
}
