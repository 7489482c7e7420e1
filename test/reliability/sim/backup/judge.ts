/**
 * What a backup promises. Whenever health has been green for the length of one check, the latest
 * state restores and is young, and every claimed moment restores to the right state. At any time,
 * retention deletes no moment of its window, and leaves no more than it needs for that.
 */
import { LIST_MS } from "../../../../src/apps/backup/steps/checker.ts";
import type { Event } from "../../../../src/apps/backup/steps/events.ts";
import {
  ArchiveError,
  type Catalog,
  neededForLatest,
  readCatalog,
  sharingWarning,
  type Span,
  type Timeline,
  UnreadableError,
} from "../../../../src/storage/archive/index.ts";
import { timelinesToPrune } from "../../../../src/storage/archive/plans/owners.ts";
import { lastMsOf, objectsOf } from "../../../../src/storage/archive/timeline.ts";
import type { Moment } from "./cluster.ts";
import { type Process, type Environment, UPLOAD_INTERVAL_MS } from "./process.ts";
import type { Restorer } from "./restorer.ts";
import { Verifier } from "./verifier.ts";
import { Violation } from "./world.ts";

const MINUTE_MS = 60_000;
/** An allowance for the time that a batch and a request are in flight. */
const SLACK_MS = 5_000;
const SAMPLES = 2;

export class Judge {
  /** Restores that were compared with the truth. */
  restores = 0;
  /** Whether a restore of the latest state may ask for the timeline. */
  mayAsk = false;
  wasClockWrong = false;
  hasRotted = false;
  keyChangedMs = 0;
  readonly #env: Environment;
  readonly #restorer: Restorer;
  readonly #verifier: Verifier;
  /** When the store was last damaged, and by when the checks must have noticed all damage. */
  #harmedMs = -Infinity;
  #noticedMs = 0;
  #askingSinceMs: number | undefined;
  #greenSinceMs = Infinity;

  constructor(env: Environment, restorer: Restorer) {
    this.#env = env;
    this.#restorer = restorer;
    this.#verifier = new Verifier(env, restorer);
  }

  /** An emptied destination is noticed within a minute, and one lost object by the next list. */
  harmed(what: "all" | "some"): void {
    const { nowMs } = this.#env.world;
    const names = [...this.#restorer.store.objects.keys()];
    const runs = new Set(names.map((name) => name.split("/")[3])).size;
    const checkMs = what === "all" ? MINUTE_MS : MINUTE_MS + LIST_MS.each * (runs - 1);
    this.#harmedMs = nowMs;
    this.#noticedMs = Math.max(this.#noticedMs, nowMs + checkMs);
  }

  async look(service: Process): Promise<void> {
    const { world } = this.#env;
    const isGreen = service.isAlive && service.status.healthProblemAt(world.nowMs) === undefined;
    this.#greenSinceMs = isGreen ? Math.min(this.#greenSinceMs, world.nowMs) : Infinity;
    if (!isGreen) this.#askingSinceMs = undefined;
    if (!isGreen || (world.nowMs < this.#noticedMs && service.lookedMs <= this.#harmedMs)) return;
    const catalog = await readCatalog(this.#restorer.archive);
    this.#checkOneOwner(catalog);
    await this.#checkLatest(catalog, service);
    await this.#verify(catalog);
    for (const timeline of catalog.timelines) {
      const reachable = await this.#restorer.reachable(timeline);
      for (let count = 0; count < SAMPLES && timeline.spans.length > 0; count++) {
        const span = world.pick(timeline.spans)!;
        await this.#checkRevision(catalog, timeline, span, reachable);
        await this.#checkTime(catalog, timeline, span);
      }
    }
  }

  async watchPruning(prune: () => Promise<Event>, timeline: string | undefined): Promise<Event> {
    const { world, retentionMs } = this.#env;
    const listed = await readCatalog(this.#restorer.archive);
    const before = await this.#allReachable(listed);
    const event = await prune();
    const left = await readCatalog(this.#restorer.archive);
    const after = new Set(await this.#allReachable(left));
    await this.#verify(left);
    await this.#verifyDuringPruning(listed, left);
    const isDone = event.kind === "pruned" && event.error === undefined;
    if (isDone && listed.retention !== undefined) this.#checkExpired(left, timeline);
    const lost = before.filter((moment) => !after.has(moment));
    const recent = lost.find(({ trueMs }) => trueMs > world.nowMs - retentionMs + SLACK_MS);
    // Retention cannot know that the content of the snapshot on which it relies is damaged,
    // unless that snapshot is empty.
    const isMisled = [...this.#restorer.store.objects].some(
      ([name, { harm, bytes }]) =>
        harm !== undefined && bytes.length > 0 && name.endsWith(".snapshot"),
    );
    if (recent === undefined || isMisled) return event;
    const age = `${(world.nowMs - recent.trueMs) / 1000} s`;
    throw new Violation(`retention has deleted revision ${recent.revision}, which is ${age} old`);
  }

  /** Whether the store has ever lost an object, or a part of one. */
  get wasHarmed(): boolean {
    return this.#harmedMs > -Infinity;
  }

  /** `verify` fails if the snapshot of a timeline is damaged, and passes if nothing was. */
  async #verifyDuringPruning(listed: Catalog, left: Catalog): Promise<void> {
    if (left.timelines.length === 0) return;
    const failure = await this.#verifier.failureOf(listed);
    const { objects } = this.#restorer.store;
    const damaged = left.timelines
      .flatMap(({ snapshots }) => snapshots)
      .find(({ name }) => objects.get(name)!.harm !== undefined);
    if (failure === undefined && damaged !== undefined) {
      throw new Violation(`verify passes, but ${damaged.name} is damaged`);
    }
    if (failure !== undefined && !this.wasHarmed && !this.hasRotted) {
      throw new Violation(`the store has lost nothing, but verify says: ${failure}`);
    }
  }

  #verify(catalog: Catalog): Promise<void> {
    const { wasClockWrong } = this;
    return this.#verifier.check(catalog, { isHarmed: this.wasHarmed, wasClockWrong });
  }

  get #hasLostDisk(): boolean {
    return this.#env.cluster.lives.some(({ origin }) => origin === "lost-disk");
  }

  /** Only a lost disk makes the cluster unrelated to its earlier backups. */
  #checkOneOwner(catalog: Catalog): void {
    if (this.#hasLostDisk) return;
    const warning = sharingWarning(catalog);
    if (warning !== undefined) throw new Violation(`a false alarm: ${warning}`);
  }

  /** One snapshot before the window is enough. The longest pause lengthens the window. */
  #checkExpired(catalog: Catalog, timeline: string | undefined): void {
    if (this.wasClockWrong) return;
    // The backups from before a lost disk have another owner, and stay.
    const timelines = this.#hasLostDisk ? timelinesToPrune(catalog, timeline) : catalog.timelines;
    const times = timelines
      .flatMap(objectsOf)
      .map(lastMsOf)
      .toSorted((a, b) => a - b);
    const pauseMs = Math.max(0, ...times.slice(1).map((ms, at) => ms - times[at]!));
    const startMs = times.at(-1)! - this.#env.retentionMs - pauseMs - MINUTE_MS;
    for (const { snapshots } of timelines) {
      const [oldest, ...later] = snapshots.filter(({ storedMs }) => storedMs! < startMs);
      // A snapshot that was cut to nothing cannot take the place of an older one. Neither can one
      // that another process took at the same entry and time, or each might delete the other's.
      const isReplaced = later.some(
        ({ bytes, index, timeMs }) =>
          bytes > 0 && (index > oldest!.index || timeMs > oldest!.timeMs),
      );
      if (isReplaced) throw new Violation(`retention has left ${oldest!.name}`);
    }
  }

  async #allReachable({ timelines }: Catalog): Promise<Moment[]> {
    const all: Moment[] = [];
    for (const timeline of timelines) all.push(...(await this.#restorer.reachable(timeline)));
    return all;
  }

  async #checkLatest(catalog: Catalog, service: Process): Promise<void> {
    const { world, cluster } = this.#env;
    const own = catalog.timelines.find(({ id }) => id === service.timeline);
    const newest = catalog.timelines.at(-1);
    const timeline = own ?? newest;
    const restoreOwn = () => this.#restorer.restore(catalog, { kind: "latest" }, timeline?.id);
    let moment = await this.#attempt(() => this.#restorer.restore(catalog, { kind: "latest" }));
    if (moment instanceof ArchiveError && moment.problem === "ambiguous") {
      this.#askingSinceMs ??= world.nowMs;
      if (!this.mayAsk && world.nowMs - this.#askingSinceMs > MINUTE_MS) throw refusal(moment);
      moment = await this.#attempt(restoreOwn);
    } else {
      this.#askingSinceMs = undefined;
      if (!(moment instanceof Error)) await this.#checkNotEmpty(moment!, catalog);
      // "latest" means the newest timeline, which a second process may have begun. Damage inside
      // its objects is for `verify` too, but the service's own timeline must still restore.
      else if (newest !== timeline && (await this.#isForVerify(newest!, service)))
        moment = await this.#attempt(restoreOwn);
    }
    if (moment instanceof Error) {
      if (timeline === undefined || !(await this.#isForVerify(timeline, service)))
        throw refusal(moment);
      return;
    }
    const dueMs = world.nowMs - this.#ageMsMax(service) - SLACK_MS;
    const due = cluster.life.moments.findLast(({ trueMs }) => trueMs < dueMs);
    if (due !== undefined && (moment!.life !== due.life || moment!.revision < due.revision)) {
      const what = `the latest state has revision ${moment!.revision}, not ${due.revision}`;
      throw new Violation(`health is green, but ${what}`);
    }
    if (world.nowMs - Math.max(this.keyChangedMs, this.#greenSinceMs) > 3 * MINUTE_MS) {
      const keyId = this.#env.archive.keys[0]?.id;
      const old = neededForLatest(timeline!)?.find(({ run }) => run.keyId !== keyId);
      if (old !== undefined) throw new Violation(`the latest state needs the key of ${old.name}`);
      if (keyId !== undefined) await this.#checkWithNewestKey(catalog, timeline!);
    }
  }

  async #checkWithNewestKey(catalog: Catalog, { id }: Timeline): Promise<void> {
    const keys = this.#env.archive.keys.slice(0, 1);
    const restore = () => this.#restorer.restore(catalog, { kind: "latest" }, id, keys);
    const moment = await this.#attempt(restore);
    if (moment instanceof ArchiveError && moment.problem === "key") throw refusal(moment);
  }

  #ageMsMax({ status }: Process): number {
    const { snapshotIntervalMs } = this.#env;
    return status.mode === "snapshots"
      ? snapshotIntervalMs + 30 * MINUTE_MS
      : UPLOAD_INTERVAL_MS + MINUTE_MS;
  }

  /**
   * Whether the latest state is lost to damage inside an object, which only `verify` has to find.
   * False if other objects still lead to that state.
   */
  async #isForVerify(timeline: Timeline, { beganMs }: Process): Promise<boolean> {
    const isUnseen = (neededForLatest(timeline) ?? []).some(({ name }) => {
      const { harm } = this.#restorer.store.objects.get(name)!;
      return harm?.kind === "rot" || (harm?.kind === "cut" && harm.atMs <= beganMs + MINUTE_MS);
    });
    const reachable = [...(await this.#restorer.reachable(timeline))];
    return isUnseen && !reachable.some(({ index }) => index === timeline.lastIndex);
  }

  /**
   * A restore must not choose the empty state of a cluster that lost its disk as the latest one
   * without asking for the timeline.
   */
  async #checkNotEmpty({ life }: Moment, { timelines }: Catalog): Promise<void> {
    const { lives } = this.#env.cluster;
    if (life.origin !== "lost-disk" || timelines.length < 2) return;
    const [before, newest] = timelines.slice(-2) as [Timeline, Timeline];
    const [earlier] = await this.#restorer.reachable(before);
    const isPredecessor = earlier?.life === lives[lives.indexOf(life) - 1];
    if (!isPredecessor || before.lastRevision <= newest.snapshots[0]!.revision) return;
    throw new Violation(`"latest" is a cluster that began empty, and no word of ${before.id}`);
  }

  async #checkRevision(
    catalog: Catalog,
    timeline: Timeline,
    span: Span,
    reachable: ReadonlySet<Moment>,
  ): Promise<void> {
    const revision = this.#env.world.between(span.first.revision, span.lastRevision);
    const target = { kind: "revision", revision } as const;
    const moment = await this.#attempt(() => this.#restorer.restore(catalog, target, timeline.id));
    if (moment instanceof Error) {
      const same = [...reachable].filter((one) => one.revision === revision);
      const isHarmed = moment.problem === "damaged" && !same.some(({ stampMs }) => stampMs > 0);
      if (!isHarmed) throw refusal(moment);
    } else if (moment!.revision !== revision) {
      throw new Violation(`a restore to revision ${revision} gives ${moment!.revision}`);
    }
  }

  /** A time may be refused if a clock was wrong, but an answer must be the only right one. */
  async #checkTime(catalog: Catalog, timeline: Timeline, span: Span): Promise<void> {
    const { world } = this.#env;
    const segment = world.pick(
      timeline.segments.filter((one) => one.firstIndex > span.first.index),
    );
    const timeMs = (segment?.latestMs ?? 0) + world.between(-1000, 1000);
    if (segment === undefined || segment.lastIndex >= span.lastIndex) return;
    const target = { kind: "time", timeMs } as const;
    const moment = await this.#attempt(() => this.#restorer.restore(catalog, target, timeline.id));
    if (moment === undefined || moment instanceof Error) {
      const isWithin = span.first.timeMs <= timeMs && timeMs <= span.lastMs;
      const isClaimed = isWithin && moment?.problem !== "damaged";
      if (isClaimed && !this.mayAsk)
        throw new Violation(`the time ${timeMs} is refused: ${moment}`);
      return;
    }
    const stamped = moment.life.moments
      .slice(span.first.index, span.lastIndex)
      .filter(({ stampMs }) => stampMs > 0);
    const other = stamped.find(
      ({ stampMs, revision }, at) =>
        stampMs <= timeMs &&
        (stamped[at + 1]?.stampMs ?? 0) > timeMs &&
        revision !== moment.revision,
    );
    if (other === undefined || span.first.timeMs > timeMs) return;
    const what = `the time ${timeMs} gives revision ${moment.revision}`;
    throw new Violation(`${what}, but the cluster had revision ${other.revision} then`);
  }

  async #attempt<T>(restore: () => Promise<T>): Promise<T | ArchiveError> {
    this.restores++;
    return restore().catch((error: unknown) => {
      if (error instanceof ArchiveError) return error;
      if (error instanceof UnreadableError) return new ArchiveError("damaged", error.message);
      throw error;
    });
  }
}

const refusal = ({ message }: Error): Violation =>
  new Violation(`health is green, but: ${message}`);
