import { unreachable } from "../../common/base/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import {
  type Archive,
  type Catalog,
  type CatalogOptions,
  checkKeys,
  gapText,
  neededForLatest,
  type DataObject,
  type OwnerRecord,
  readCatalog,
  readLogTail,
  Retention,
  RunWriter,
  sharingWarning,
  type SnapshotFacts,
  StoreError,
  type Timeline,
  writeRecord,
} from "../../storage/archive/index.ts";
import { type Identify, missingOwnerRecords, readIdentity } from "./ownership.ts";
import { ReadCheck, SEGMENT_READS, tryRead } from "./read-check.ts";
import type { Clocks, Parent } from "./steps/context.ts";
import type { Event, Found, Listing, Newest, StoreEffect } from "./steps/events.ts";

export interface DestinationOptions {
  readonly archive: Archive;
  /**
   * Infinity keeps everything. Undefined uses the retention that is recorded in the destination.
   */
  readonly retentionMs: number | undefined;
  /**
   * Whether `retentionMs` may be shorter than the retention that is recorded in the destination.
   */
  readonly mayShorten: boolean;
  readonly isOnce: boolean;
  readonly logger: Logger;
  readonly clocks: () => Clocks;
  readonly identify: Identify;
}

/** Carries out the effects that concern the archive, and returns each result as an event. */
export class Destination {
  /** The encryption keys for runs that begin from now on. */
  keys: Archive["keys"];
  readonly #options: DestinationOptions;
  readonly #retention: Retention;
  readonly #reads: ReadCheck;
  /**
   * The destination's catalog before the first upload. It is kept until the retention is recorded.
   */
  #found: Catalog | undefined;
  /** The last warning about the retention, kept so that the same warning is not logged twice. */
  #warning: string | undefined;
  /** The snapshot whose timeline was claimed last, so that a repeated upload lists nothing. */
  #claimed: SnapshotFacts | undefined;
  /** Retention goes by these records, too, because a full destination cannot store them. */
  #unwritten: readonly OwnerRecord[] = [];

  constructor(options: DestinationOptions) {
    const { archive, retentionMs: keepMs, mayShorten, isOnce } = options;
    this.#options = options;
    this.keys = archive.keys;
    this.#retention = new Retention({ keepMs, mayShorten, isOnce });
    this.#reads = new ReadCheck(archive);
  }

  newWriter(clusterId: bigint, parent?: Parent, id?: string): RunWriter {
    return new RunWriter(this.#archive, clusterId, parent, id);
  }

  /**
   * Rejects with an `ArchiveError` if the archive belongs to another cluster, needs another
   * encryption key, or has an unknown format version.
   */
  perform(effect: StoreEffect): Promise<Event> {
    return this.#answer(effect).catch((error: unknown) => {
      if (error instanceof StoreError) return { kind: "store-failed", effect, error };
      if (effect.kind === "prune") return { kind: "pruned", error: error as Error };
      throw error;
    });
  }

  async #answer(effect: StoreEffect): Promise<Event> {
    const { store, signal } = this.#archive;
    switch (effect.kind) {
      case "open":
        return { kind: "opened", found: await this.#open(effect.clusterId) };
      case "remember":
        return this.#remember();
      case "put-segment":
        return {
          kind: "stored",
          object: await effect.writer.putSegment(effect.entries, effect.facts),
        };
      case "put-snapshot": {
        const { writer, file, facts } = effect;
        await this.#claim(writer, facts);
        return { kind: "stored", object: await writer.putSnapshot(file.chunks(), facts) };
      }
      case "probe": {
        const { name, bytes } = effect.object;
        return { kind: "probed", isThere: ((await store.sizeOf(name, signal)) ?? 0) >= bytes };
      }
      case "list":
        return { kind: "listed", listing: await this.#list(effect.objects) };
      case "prune":
        return this.#prune(effect.timeline);
      default:
        return unreachable(effect);
    }
  }

  get #archive(): Archive {
    return { ...this.#options.archive, keys: this.keys };
  }

  get #now(): { wallMs: number; steadyMs: number } {
    const { wallMs, nowMs } = this.#options.clocks();
    return { wallMs, steadyMs: nowMs };
  }

  /** The backup goes on without the folders that another user has left. */
  async #readCatalog(options: CatalogOptions = {}): Promise<Catalog> {
    const catalog = await readCatalog(this.#archive, { ...options, skipsRefused: true });
    const error = catalog.refusal;
    if (error !== undefined)
      this.#options.logger.warn("a part of the destination cannot be read", { error });
    return catalog;
  }

  async #open(writer: bigint | undefined): Promise<Found> {
    const catalog = (this.#found = await this.#readCatalog({ writer }));
    checkKeys(this.#archive, catalog);
    const { clusterId, timelines } = catalog;
    const newest = timelines.at(-1);
    if (newest === undefined) return { clusterId, newest };
    const { lastMs, lastRevision } = newest;
    const othersMs = timelines.slice(0, -1).map((other) => other.lastMs);
    const end = await this.#endOf(newest);
    const alone = end.tail === undefined ? newest.snapshots.at(-1) : undefined;
    const identity = alone && (await readIdentity(this.#archive, alone));
    const sharing = sharingWarning(catalog);
    return { clusterId, newest: { lastMs, lastRevision, othersMs, identity, sharing, ...end } };
  }

  async #claim({ run }: RunWriter, facts: SnapshotFacts): Promise<void> {
    if (this.#claimed === facts) return;
    const claim = { timeline: run.timeline, facts, identify: this.#options.identify };
    const catalog = await this.#readCatalog({ only: run.clusterId });
    this.#unwritten = await missingOwnerRecords(this.#archive, catalog, claim);
    for (const record of this.#unwritten) await writeRecord(this.#archive, record);
    this.#unwritten = [];
    this.#claimed = facts;
  }

  async #endOf(timeline: Timeline): Promise<Pick<Newest, "needed" | "loss" | "tail">> {
    const lost = (loss: string) => ({ needed: [], loss, tail: undefined });
    const needed = neededForLatest(timeline);
    const gap = timeline.gaps.at(-1);
    if (needed === undefined) {
      return lost(gap ? gapText(gap) : `the timeline ${timeline.id} has no snapshot`);
    }
    const empty = needed.find(({ bytes }) => bytes === 0);
    if (empty !== undefined) return lost(`${this.#pathOf(empty)} is empty`);
    const unreadable = await this.#reads.lossAmong(needed, SEGMENT_READS.atStart);
    if (unreadable !== undefined) return lost(unreadable);
    const archive = this.#archive;
    const result = await tryRead(archive, needed.at(-1)!, () => readLogTail(archive, timeline));
    if (!(result instanceof Error)) return { needed, loss: undefined, tail: result };
    const isNeeded = needed.some(({ name }) => name === result.object?.name);
    if (isNeeded && result.problem !== "key") return lost(result.message);
    this.#options.logger.warn("cannot continue the newest timeline", { error: result });
    return { needed, loss: undefined, tail: undefined };
  }

  async #remember(): Promise<Event> {
    const { warning } = await this.#retention.remember(this.#archive, this.#found!, this.#now);
    this.#found = undefined;
    this.#warn(warning);
    return { kind: "remembered" };
  }

  #warn(warning: string | undefined): void {
    if (warning !== undefined && warning !== this.#warning) this.#options.logger.warn(warning);
    this.#warning = warning;
  }

  /**
   * Checks that `objects` exist with their full size, and reads some of them. The listing of each
   * run's folder starts at the run's first object in `objects`, so older objects cost no requests.
   */
  async #list(objects: readonly DataObject[]): Promise<Listing> {
    const { store, signal } = this.#archive;
    const losses: string[] = [];
    const present: DataObject[] = [];
    const onRefusal = ({ message }: StoreError): void => void losses.push(message);
    for (const own of Map.groupBy(objects, ({ run }) => run.id).values()) {
      const first = own.reduce((least, { name }) => (name < least ? name : least), own[0]!.name);
      const folder = first.slice(0, first.lastIndexOf("/") + 1);
      const listed = await Array.fromAsync(
        store.list(folder, signal, first.slice(0, -1), onRefusal),
      );
      const byName = new Map(listed.map((stored) => [stored.name, stored]));
      for (const object of own) {
        const stored = byName.get(object.name);
        if (stored === undefined) losses.push(`${this.#pathOf(object)} is missing`);
        else if (stored.bytes >= object.bytes) present.push({ ...object, ...stored });
        else losses.push(`${this.#pathOf(object)} has ${stored.bytes} of ${object.bytes} bytes`);
      }
    }
    const unreadable = await this.#reads.lossAmong(present, SEGMENT_READS.periodic);
    if (unreadable !== undefined) losses.push(unreadable);
    if (losses.length === 0) return { losses, snapshot: undefined };
    // Objects are missing. The destination may have been replaced by a backup of another cluster,
    // for which `readCatalog` throws.
    const { id, clusterId } = objects.at(-1)!.run;
    const { timelines } = await this.#readCatalog({ writer: clusterId });
    const timeline = timelines.find(({ segments }) => segments.some(({ run }) => run.id === id));
    return { losses, snapshot: timeline?.snapshots.at(-1) };
  }

  async #prune(timeline: string | undefined): Promise<Event> {
    const { logger } = this.#options;
    const unwritten = this.#unwritten;
    const listed = await this.#readCatalog();
    const catalog = { ...listed, records: [...listed.records, ...unwritten] };
    const pruned = await this.#retention.prune(this.#archive, catalog, this.#now, timeline);
    const { deleted, refusal, warning } = pruned;
    this.#warn(warning);
    if (deleted.length > 0) logger.info("deleted expired objects", { objects: deleted.length });
    return { kind: "pruned", refusal, sharing: sharingWarning(catalog) };
  }

  #pathOf({ name }: DataObject): string {
    return `${this.#archive.store.url}/${name}`;
  }
}
