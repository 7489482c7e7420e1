import type { StoreError } from "../object-store/index.ts";
import type { Archive } from "./archive.ts";
import { hasKeyFor, keyFor } from "./envelope.ts";
import { ArchiveError } from "./errors.ts";
import { splitAtForks } from "./forks.ts";
import { parseName, type DataObject, PREFIX, type Run } from "./names.ts";
import {
  type ArchiveRecord,
  parseRecord,
  type RetentionRecord,
  rulingRetention,
} from "./records.ts";
import { objectsOf, type Timeline, timelineOf, writtenMsOf } from "./timeline.ts";

/** What an archive holds of one cluster. */
export interface Catalog {
  readonly url: string;
  /** Undefined for an empty archive. */
  readonly clusterId: bigint | undefined;
  /** The timeline that was written last comes last. */
  readonly timelines: readonly Timeline[];
  readonly records: readonly ArchiveRecord[];
  /**
   * The retention record that is in force. Undefined if there is none: earlier versions wrote none.
   */
  readonly retention: RetentionRecord | undefined;
  /** Why a folder was left out, if one was: see `skipsRefused`. */
  readonly refusal?: StoreError | undefined;
}

export interface CatalogOptions {
  /** Leaves out the objects of all other clusters. */
  readonly only?: bigint | undefined;
  /** The cluster that is about to write. Objects of any other one are an error. */
  readonly writer?: bigint | undefined;
  /**
   * Leaves out the folders that the user may not read. A restore must not do that, since they may
   * have the latest state.
   */
  readonly skipsRefused?: boolean;
}

/**
 * Lists the archive once. To detect forks, it also reads two overlapping segments for each pair of
 * runs that overlap, and tries further ones if those are bad or their key is missing. Fails with a
 * `StoreError`, or with an `ArchiveError` if the archive holds a second cluster or an unknown
 * format version.
 */
export async function readCatalog(
  archive: Archive,
  { only, writer, skipsRefused }: CatalogOptions = {},
): Promise<Catalog> {
  const { store, signal } = archive;
  const runs = new Map<string, Run | undefined>();
  const objects: DataObject[] = [];
  const records: ArchiveRecord[] = [];
  let refusal: StoreError | undefined;
  const onRefusal = skipsRefused
    ? (error: StoreError): void => void (refusal ??= error)
    : undefined;
  for await (const stored of store.list(PREFIX, signal, "", onRefusal)) {
    const object = parseName(stored, runs);
    const record = object === undefined ? parseRecord(stored.name) : undefined;
    if (record !== undefined) records.push(record);
    if (object !== undefined && (only ?? object.run.clusterId) === object.run.clusterId) {
      objects.push(object);
    }
  }
  const clusterId = onlyCluster(store.url, objects, writer);
  const timelines: Timeline[] = [];
  for (const [id, own] of Map.groupBy(objects, ({ run }) => run.timeline)) {
    timelines.push(...(await splitAtForks(archive, timelineOf(id, own))));
  }
  return {
    url: store.url,
    clusterId,
    timelines: timelines.toSorted((a, b) => writtenMsOf(a) - writtenMsOf(b)),
    records,
    retention: rulingRetention(records),
    refusal,
  };
}

export function isListed({ timelines }: Catalog, object: DataObject): boolean {
  return timelines.some((one) => objectsOf(one).some(({ name }) => name === object.name));
}

/**
 * Checks a writer's keys. Throws an `ArchiveError` if the writer would mix plain and encrypted
 * objects, or if it has none of the keys that the destination uses. The latter is more often caused
 * by a wrong key file than by a new key.
 */
export function checkKeys(archive: Archive, { timelines }: Catalog): void {
  const objects = timelines.flatMap(objectsOf);
  const isPlain = archive.keys.length === 0;
  const otherKind = objects.find(({ run }) => (run.keyId === undefined) !== isPlain);
  const unknown = objects.some((object) => hasKeyFor(archive, object)) ? undefined : objects.at(-1);
  for (const object of [otherKind, unknown]) if (object !== undefined) keyFor(archive, object);
}

function onlyCluster(
  url: string,
  objects: readonly DataObject[],
  writer?: bigint,
): bigint | undefined {
  const ids = [...new Set(objects.map(({ run }) => run.clusterId))];
  if (ids.every((id) => id === (writer ?? ids[0]))) return ids[0];
  const names = ids.map((id) => id.toString(16)).toSorted();
  const what =
    ids.length > 1
      ? `${ids.length} clusters (${names.join(", ")})`
      : `the cluster ${names[0]}, but this is the cluster ${writer!.toString(16)}`;
  const rule = "each cluster needs a destination of its own";
  throw new ArchiveError("clusters", `${url} has backups of ${what}; ${rule}`);
}

/** Whether the archive has any object of a backup, of any version. Fails with a `StoreError`. */
export async function hasBackups({ store, signal }: Archive): Promise<boolean> {
  for await (const _ of store.list(PREFIX, signal)) return true;
  return false;
}
