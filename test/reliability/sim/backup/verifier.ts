/**
 * Judges what `verify` concludes from names. If it reports no loss, no moment of the retention has
 * been lost in the middle of a timeline. It reports none for a store that has lost nothing.
 */
import {
  absencesOf,
  type Catalog,
  hasLog,
  type Timeline,
} from "../../../../src/storage/archive/index.ts";
import type { Moment } from "./cluster.ts";
import type { Environment } from "./process.ts";
import type { Restorer } from "./restorer.ts";
import { Violation } from "./world.ts";

/** The time in a name is earlier than its upload. */
const SLACK_MS = 5_000;

export class Verifier {
  readonly #env: Environment;
  readonly #restorer: Restorer;
  /** The moments that each timeline has ever had. */
  readonly #stored = new Map<string, Set<Moment>>();

  constructor(env: Environment, restorer: Restorer) {
    this.#env = env;
    this.#restorer = restorer;
  }

  async check(
    catalog: Catalog,
    past: { isHarmed: boolean; wasClockWrong: boolean },
  ): Promise<void> {
    for (const timeline of catalog.timelines) {
      const stored = this.#stored.get(timeline.id) ?? new Set();
      this.#stored.set(timeline.id, stored);
      // The names cannot reveal the loss of a snapshot to which no log leads, as in backups of
      // etcd.
      const alone = new Set(timeline.spans.map(({ first }) => first.index));
      for (const moment of await this.#restorer.reachable(timeline)) {
        if (!alone.has(moment.index)) stored.add(moment);
      }
      // `verify` fails for a snapshot with damaged content, whatever the names say.
      const { objects } = this.#restorer.store;
      if (timeline.snapshots.some(({ name }) => objects.get(name)!.harm !== undefined)) continue;
      const loss = await this.#lossOf(catalog, timeline);
      if (loss !== undefined && !past.isHarmed) {
        throw new Violation(`the store has lost nothing, but verify says: ${loss}`);
      }
      if (loss === undefined && !past.wasClockWrong) this.#checkGaps(timeline, stored);
    }
  }

  async #lossOf(catalog: Catalog, timeline: Timeline): Promise<string | undefined> {
    const nowMs = this.#env.world.clock("writer");
    for (const { text, isLoss, ifLogOf } of absencesOf(catalog, timeline, nowMs)) {
      if (isLoss && (ifLogOf === undefined || (await hasLog(this.#restorer.archive, ifLogOf))))
        return text;
    }
    return undefined;
  }

  #checkGaps({ id, gaps }: Timeline, stored: ReadonlySet<Moment>): void {
    const { world, retentionMs } = this.#env;
    for (const { after, until } of gaps) {
      const lost = [...stored].find(({ index, trueMs }) => {
        const isWithin = index > after.lastIndex && index < (until?.index ?? Infinity);
        return isWithin && trueMs > world.nowMs - retentionMs + SLACK_MS;
      });
      if (lost === undefined) continue;
      throw new Violation(`verify passes, but the timeline ${id} has lost entry ${lost.index}`);
    }
  }
}
