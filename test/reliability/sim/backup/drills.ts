/**
 * Restores into new clusters, one member after the other, while the backup and its retention go on.
 * The members of a new cluster must agree on their revision, which must be above that of all
 * earlier restores.
 */
import { newRevisionOf } from "../../../../src/commands/quordutl/backup/new-revision.ts";
import { readCatalog, writeRecord } from "../../../../src/storage/archive/index.ts";
import type { Environment } from "./process.ts";
import type { Restorer } from "./restorer.ts";
import { Violation } from "./world.ts";

/** A restored cluster is taken to make fewer revisions than this. */
const BUMP = 1000;
/** The rate of a member that takes puts as fast as it can. */
const REVISIONS_PER_MS = 30;
/** The world begins in 2024, and a restore takes no clock before 2026. */
const YEARS_MS = 3 * 365 * 24 * 3_600_000;

const clockAt = (worldMs: number): { readonly nowMs: number } => ({ nowMs: worldMs + YEARS_MS });

interface Drill {
  readonly founding: bigint;
  readonly members: number;
  /** The restored revision. */
  readonly revision: number;
}

export class Drills {
  readonly #env: Environment;
  readonly #restorer: Restorer;
  readonly #past: Drill[] = [];
  /** The revision at which the last restored cluster began, as far as the destination can know. */
  #highest = 0;
  /** Undefined between two drills. `revision` is that of the members that are restored so far. */
  #running: { revision?: number } | undefined;

  constructor(env: Environment, restorer: Restorer) {
    this.#env = env;
    this.#restorer = restorer;
  }

  /** Starts a drill. Half of the drills repeat an earlier one, with the same state and members. */
  begin(): void {
    const { world, cluster } = this.#env;
    if (this.#running !== undefined) return;
    const drill = (world.random.oneIn(2) ? world.pick(this.#past) : undefined) ?? {
      founding: BigInt(world.nowMs),
      members: world.pick([1, 3])!,
      revision: world.pick(cluster.life.moments)!.revision,
    };
    this.#past.push(drill);
    const running = (this.#running = {});
    const restoreFrom = (member: number): void =>
      world.after(world.between(1, 30_000), async () => {
        if (this.#running !== running) return;
        await this.#restore(drill, BigInt(member));
        if (member < drill.members) restoreFrom(member + 1);
        else this.#running = undefined;
      });
    restoreFrom(1);
  }

  /** Restores one member twice from a copy of the destination, which takes no record. */
  async fromCopy(): Promise<void> {
    const { world, cluster } = this.#env;
    const copy = await readCatalog(this.#restorer.archive);
    const times = copy.timelines.flatMap(({ snapshots }) => snapshots.map(({ timeMs }) => timeMs));
    const firstMs = world.clock("writer");
    // The clock helps only if it is not behind the backup.
    if (times.length === 0 || Math.max(...times) > firstMs) return;
    const laterMs = world.between(1000, 600_000);
    const options = { revision: cluster.latest.revision, founding: 0n, member: 1n };
    const revisionAt = (nowMs: number): number =>
      newRevisionOf({ ...copy, records: [] }, { ...options, isAlone: true, by: clockAt(nowMs) })
        .revision;
    const [seen, second] = [
      revisionAt(firstMs) + REVISIONS_PER_MS * laterMs,
      revisionAt(firstMs + laterMs),
    ];
    if (second <= seen)
      throw new Violation(`a restore from a copy begins at ${second}, not above ${seen}`);
  }

  /** Nothing is promised about restores whose records the destination has lost. */
  forget(): void {
    [this.#running, this.#highest, this.#past.length] = [undefined, 0, 0];
  }

  async #restore({ founding, members, revision: restored }: Drill, member: bigint): Promise<void> {
    const [{ world }, { archive }] = [this.#env, this.#restorer];
    const catalog = await readCatalog(archive);
    const isAlone = members === 1;
    const by = world.random.oneIn(2) ? clockAt(world.dateMs) : { bump: BUMP };
    const wish = { by, revision: restored, founding, member, isAlone };
    const { revision } = newRevisionOf(catalog, wish);
    await writeRecord(archive, { kind: "restore", revision, founding, member });
    const what = `member ${member} of a restore begins at revision ${revision}`;
    world.note(what);
    const others = this.#running!.revision;
    if (others !== undefined) {
      if (others !== revision) throw new Violation(`${what}, but the others at ${others}`);
      return;
    }
    const seen = Math.max(this.#highest, restored, ...catalog.timelines.map((t) => t.lastRevision));
    if (revision <= seen || ("bump" in by && revision < seen + BUMP))
      throw new Violation(`${what}, but a cluster has gone on from ${seen}`);
    this.#running!.revision = this.#highest = revision;
  }
}
