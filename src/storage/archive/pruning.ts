import { StoreError } from "../object-store/index.ts";
import type { Archive } from "./archive.ts";
import type { Catalog } from "./catalog.ts";
import { type DataObject, PREFIX } from "./names.ts";
import {
  type OwnerRecord,
  recordName,
  type RetentionRecord,
  rulingRetention,
  writeRecord,
} from "./records.ts";
import { rootOf, timelinesToPrune } from "./plans/owners.ts";
import { planRetention } from "./plans/retention.ts";
import {
  type RetentionOptions,
  type EffectiveRetention,
  settleRetention,
} from "./plans/retention-record.ts";
import { objectsOf } from "./timeline.ts";

/** One instant on the machine's clock, and on one that does not jump (`performance.now()`). */
export interface Now {
  readonly wallMs: number;
  readonly steadyMs: number;
}

export interface Pruned extends EffectiveRetention {
  /** The objects that retention chose to delete. If `refusal` is set, some of them still exist. */
  readonly deleted: readonly DataObject[];
  /**
   * The first deletion that the store refused, as under Object Lock. The others were still tried.
   */
  readonly refusal: StoreError | undefined;
}

/** No upload takes this long, so one that is older belongs to a process that was killed. */
const UPLOAD_MS_MAX = 24 * 3600 * 1000;

/**
 * This many restore records are kept. A cluster whose members are still being restored needs its
 * records, even if a test restore has added newer ones.
 */
const RESTORE_RECORDS_MAX = 100;

/** Applies retention for one process. Its calls fail with a `StoreError`, and may be repeated. */
export class Retention {
  #options: RetentionOptions;
  /** The last record that was in force. It is written again if the destination loses it. */
  #record: RetentionRecord | undefined;
  /**
   * Two readings of the clocks, by which `#measuredMs` detects jumps. `older` is either the first
   * reading of this process, or one that is at least a retention period old.
   */
  #readings: { readonly older: Now; readonly newer: Now } | undefined;

  constructor(options: RetentionOptions) {
    this.#options = options;
  }

  /**
   * Decides which retention applies, and stores its record unless the destination has that record
   * already or its retention is unknown. `prune` calls this; a writer must also call it before its
   * first upload.
   */
  async remember(archive: Archive, catalog: Catalog, now: Now): Promise<EffectiveRetention> {
    const settled = this.#settle(catalog, now);
    const { record } = settled;
    const isStored = record?.serial === catalog.retention?.serial;
    if (record && !(isStored && record.keepMs === catalog.retention?.keepMs)) {
      await writeRecord(archive, record);
    }
    this.#record = record;
    // `--shorten-retention` acts only once. Left in a service's command line, it must not undo a
    // longer retention that another process sets later.
    this.#options = { ...this.#options, mayShorten: false };
    return settled;
  }

  /**
   * Deletes what has expired, and what killed uploads left. `timeline` is the caller's own, and the
   * timelines of other owners are left alone.
   */
  async prune(archive: Archive, catalog: Catalog, now: Now, timeline?: string): Promise<Pruned> {
    const { store, signal } = archive;
    // On a full destination, the record can be written only after the deletions have freed space.
    let isFull = false;
    const settled = await this.remember(archive, catalog, now).catch((error: unknown) => {
      isFull = error instanceof StoreError && error.problem === "full";
      if (!isFull) throw error;
      return this.#settle(catalog, now);
    });
    const timelines = timelinesToPrune(catalog, timeline);
    // Another owner may have shortened the recorded retention, so only a given one can be trusted.
    const isInDoubt =
      timelines.length < catalog.timelines.length && this.#options.keepMs === undefined;
    const keepMs = Math.max(settled.keepMs, isInDoubt ? longestRecordedMs(catalog) : 0);
    if (keepMs === Infinity) return { ...settled, deleted: [], refusal: undefined };
    const nowMs = this.#measuredMs(now, keepMs);
    const deleted = planRetention({ ...catalog, timelines }, { keepMs, nowMs, timeline });
    let refusal: StoreError | undefined;
    const note = (error: unknown): void => {
      if (!(error instanceof StoreError && error.problem === "refused")) throw error;
      refusal ??= error;
    };
    // Snapshots are deleted first. Without them the old segments form no span, so a partial
    // deletion does not look like a gap.
    for (const kind of ["snapshot", "segment"]) {
      const names = deleted.filter((object) => object.kind === kind).map(({ name }) => name);
      await store.delete(names, signal).catch(note);
    }
    await store.delete(outdatedRecords(catalog), signal).catch(note);
    const gone = new Set(refusal === undefined ? deleted : []);
    await store.delete(unusedOwnerRecords(catalog, gone, nowMs), signal).catch(note);
    await store.sweep(PREFIX, nowMs - UPLOAD_MS_MAX, signal).catch(note);
    if (isFull) await this.remember(archive, catalog, now);
    return { ...settled, deleted, refusal };
  }

  #settle(catalog: Catalog, now: Now): EffectiveRetention {
    this.#readings ??= { older: now, newer: now };
    const known = this.#record && [{ ...this.#record, sinceMs: now.wallMs }];
    const retention = rulingRetention([...catalog.records, ...(known ?? [])]);
    return settleRetention({ ...catalog, retention }, this.#options, now.wallMs);
  }

  /**
   * The current time, minus any forward jumps of the clock in the last `keepMs` or a little more.
   */
  #measuredMs(now: Now, keepMs: number): number {
    const { newer } = this.#readings!;
    if (now.steadyMs - newer.steadyMs >= keepMs) this.#readings = { older: newer, newer: now };
    const { older } = this.#readings!;
    return Math.min(now.wallMs, older.wallMs + now.steadyMs - older.steadyMs);
  }
}

/** The names of the restore records to delete. Retention records are few, and are never deleted. */
function outdatedRecords({ records }: Catalog): string[] {
  const restores = records.filter((record) => record.kind === "restore");
  const highestFirst = restores.toSorted((a, b) => b.revision - a.revision);
  return highestFirst.slice(RESTORE_RECORDS_MAX).map(recordName);
}

function longestRecordedMs({ records }: Catalog): number {
  const retentions = records.filter((record) => record.kind === "retention");
  return Math.max(...retentions.map(({ keepMs }) => keepMs));
}

/** The names of the owner records whose timelines are gone, or never got their first snapshot. */
function unusedOwnerRecords(
  { records, timelines, refusal }: Catalog,
  gone: ReadonlySet<DataObject>,
  nowMs: number,
): string[] {
  // A timeline that seems to be gone may lie in a folder that could not be read.
  if (refusal !== undefined) return [];
  const byRoot = Map.groupBy(timelines, rootOf);
  const isUnused = ({ timeline, sinceMs }: OwnerRecord): boolean => {
    const objects = byRoot.get(timeline)?.flatMap(objectsOf);
    return objects?.every((object) => gone.has(object)) ?? sinceMs < nowMs - UPLOAD_MS_MAX;
  };
  return records.filter((record) => record.kind === "owner" && isUnused(record)).map(recordName);
}
