/**
 * The names of objects. They hold all that the catalog needs, so that a list replaces a request for
 * each object. The content of an object is bound to its name: see `envelope.ts`.
 *
 *   quord-v1/CLUSTER/TIMELINE/RUN/INDEX-REVISION-TIME.snapshot
 *   quord-v1/CLUSTER/TIMELINE/RUN/FIRST-LAST-REVISION-EARLIEST-LATEST-{next,start}.log
 *   RUN = ID-{plain,KEY}[-PARENT-INDEX]
 */
import type { StoredObject } from "../object-store/index.ts";
import { ArchiveError } from "./errors.ts";

/** The prefix of object names in all format versions. Other objects are never read or deleted. */
export const PREFIX = "quord-v";
const VERSION = "1";

/** What one backup process wrote of one log. No other process writes below its id. */
export interface Run {
  readonly clusterId: bigint;
  /** The id of the run that began the timeline. */
  readonly timeline: string;
  readonly id: string;
  /** Undefined: the objects are not encrypted. */
  readonly keyId: string | undefined;
  /**
   * The earlier run that this run continues, and the index of the last entry that the two runs
   * share. Undefined for a run that begins a timeline.
   */
  readonly parent: { readonly id: string; readonly index: number } | undefined;
}

export interface SnapshotPosition {
  /** The last applied entry and the revision, as the snapshot itself has them. */
  readonly index: number;
  readonly revision: number;
  /** When the snapshot was taken, in milliseconds since 1970. */
  readonly timeMs: number;
}

export interface SegmentPosition {
  readonly firstIndex: number;
  readonly lastIndex: number;
  /**
   * The revision after the last entry. It may be too low if the writer did not know the exact one.
   */
  readonly revision: number;
  /** The lowest and the highest time of the entries. */
  readonly earliestMs: number;
  readonly latestMs: number;
  /**
   * True if the entry before this segment was never shipped, by this run or by the one that it
   * continues. A gap before such a segment does not mean that an object was lost.
   */
  readonly isStart: boolean;
}

export interface Snapshot extends StoredObject, SnapshotPosition {
  readonly kind: "snapshot";
  readonly run: Run;
}

/** Consecutive entries of the log. */
export interface Segment extends StoredObject, SegmentPosition {
  readonly kind: "segment";
  readonly run: Run;
}

/** An object with data, as opposed to a record about the archive. */
export type DataObject = Snapshot | Segment;

/** Indexes have one width, so that `ls` shows objects in order. */
const padded = (index: number): string => String(index).padStart(16, "0");

function folderOf({ clusterId, timeline, id, keyId = "plain", parent }: Run): string {
  const run = `${id}-${keyId}${parent === undefined ? "" : `-${parent.id}-${parent.index}`}`;
  return `${PREFIX}${VERSION}/${clusterId.toString(16)}/${timeline}/${run}`;
}

export function snapshotName(run: Run, { index, revision, timeMs }: SnapshotPosition): string {
  return `${folderOf(run)}/${padded(index)}-${revision}-${timeMs}.snapshot`;
}

export function segmentName(run: Run, at: SegmentPosition): string {
  const indexes = `${padded(at.firstIndex)}-${padded(at.lastIndex)}`;
  const rest = `${at.revision}-${at.earliestMs}-${at.latestMs}-${at.isStart ? "start" : "next"}`;
  return `${folderOf(run)}/${indexes}-${rest}.log`;
}

const FOLDER =
  /^quord-v1\/([\da-f]{1,16})\/([\da-f]{12})\/([\da-f]{12})-(plain|[\da-f]{8})(?:-([\da-f]{12})-(\d{1,16}))?$/;
const SNAPSHOT = /^(\d{16})-(\d{1,16})-(\d{1,15})\.snapshot$/;
const SEGMENT = /^(\d{16})-(\d{16})-(\d{1,16})-(\d{1,15})-(\d{1,15})-(start|next)\.log$/;

/**
 * Parses an object's name. Returns undefined for a name that quord does not write, and throws for a
 * name of another format version. `runs` is a cache, so that objects of one folder share a `Run`.
 */
export function parseName(
  object: StoredObject,
  runs = new Map<string, Run | undefined>(),
): DataObject | undefined {
  const { name, bytes, storedMs, looksUnreadable = false } = object;
  const slash = name.lastIndexOf("/");
  const [folder, file] = [name.slice(0, slash), name.slice(slash + 1)];
  if (!runs.has(folder)) runs.set(folder, parseFolder(folder));
  const run = runs.get(folder);
  const match = SEGMENT.exec(file) ?? SNAPSHOT.exec(file);
  if (run === undefined || match === null) return undefined;
  const numbers = match.slice(1, 6).map(Number);
  if (!numbers.every(Number.isSafeInteger)) return undefined;
  if (file.endsWith(".snapshot")) {
    const [index = 0, revision = 0, timeMs = 0] = numbers;
    return {
      kind: "snapshot",
      name,
      bytes,
      storedMs,
      looksUnreadable,
      run,
      index,
      revision,
      timeMs,
    };
  }
  const [firstIndex = 0, lastIndex = 0, revision = 0, earliestMs = 0, latestMs = 0] = numbers;
  if (firstIndex > lastIndex) return undefined;
  const isStart = match[6] === "start";
  const position = { firstIndex, lastIndex, revision, earliestMs, latestMs, isStart };
  return { kind: "segment", name, bytes, storedMs, looksUnreadable, run, ...position };
}

function parseFolder(folder: string): Run | undefined {
  const version = /^quord-v(\d+)(?:\/|$)/.exec(folder)?.[1];
  if (version !== undefined && version !== VERSION) {
    const what = `the destination has backups of format version ${version}`;
    throw new ArchiveError("version", `${what}, but this quord reads only version ${VERSION}`);
  }
  const [, cluster, timeline = "", id = "", key, parent, index] = FOLDER.exec(folder) ?? [];
  if (cluster === undefined) return undefined;
  return {
    clusterId: BigInt(`0x${cluster}`),
    timeline,
    id,
    keyId: key === "plain" ? undefined : key,
    parent: parent === undefined ? undefined : { id: parent, index: Number(index) },
  };
}
