/**
 * Judges `verify`. If the names show no loss, no moment of the retention has been lost in the
 * middle of a timeline. They show none for a store that has lost nothing.
 */
import type { Source } from "../../../../src/commands/quordutl/backup/source.ts";
import { examine } from "../../../../src/commands/quordutl/backup/verify.ts";
import {
  absencesOf,
  advancing,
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

  /**
   * Runs the real `verify` with the model in place of a replay, and returns its first failure.
   * With a catalog from before a pruning, retention seems to run meanwhile.
   */
  async failureOf(catalog: Catalog): Promise<string | undefined> {
    const restorer = this.#restorer;
    const source = { archive: restorer.archive, catalog } as Source;
    const findings = examine(
      source,
      undefined,
      async function* (_, { timeline, snapshot, lastIndex }) {
        const log = advancing(timeline.segments, snapshot.index);
        await restorer.read(snapshot);
        for (const segment of log)
          if (segment.firstIndex <= lastIndex) await restorer.read(segment);
        yield { timeline: timeline.id, result: "ok", text: snapshot.name };
        return undefined;
      },
    );
    return (await Array.fromAsync(findings)).find(({ result }) => result === "failed")?.text;
  }

  async #lossOf(catalog: Catalog, timeline: Timeline): Promise<string | undefined> {
    const nowMs = this.#env.world.clock("writer");
    for (const { text, isLoss, ifLogOf } of absencesOf(catalog, timeline, nowMs)) {
      if (isLoss && (ifLogOf === undefined || (await hasLog(this.#restorer.archive, ifLogOf))))
        return text;
    }
    return undefined;
  }

  #checkGaps({ id, gaps, lastIndex }: Timeline, stored: ReadonlySet<Moment>): void {
    const { world, retentionMs } = this.#env;
    for (const { after, until } of gaps) {
      const lost = [...stored].find(({ index, trueMs }) => {
        // No name shows the loss of entries after the last object, with or without a gap before it.
        const isWithin = index > after.lastIndex && index < (until?.index ?? lastIndex + 1);
        return isWithin && trueMs > world.nowMs - retentionMs + SLACK_MS;
      });
      if (lost === undefined) continue;
      throw new Violation(`verify passes, but the timeline ${id} has lost entry ${lost.index}`);
    }
  }
}
