import type { Archive } from "./archive.ts";
import { hasKeyFor, keyFor } from "./envelope.ts";
import { ArchiveError } from "./errors.ts";
import { splitAtForks } from "./forks.ts";
import { parseName, type Piece, PREFIX, type Run } from "./names.ts";
import {
  type ArchiveRecord,
  parseRecord,
  type RetentionRecord,
  rulingRetention,
} from "./records.ts";
import { piecesOf, type Timeline, timelineOf, writtenMsOf } from "./timeline.ts";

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
}

export interface CatalogOptions {
  /** Leaves out the objects of all other clusters. */
  readonly only?: bigint | undefined;
  /** The cluster that is about to write. Objects of any other one are an error. */
  readonly writer?: bigint | undefined;
}

/**
 * Lists the archive once. To detect forks, it also reads two overlapping segments for each pair of
 * runs that overlap, and tries further ones if those are bad or their key is missing. Fails with a
 * `StoreError`, or with an `ArchiveError` if the archive holds a second cluster or an unknown
 * format version.
 */
export async function readCatalog(
  archive: Archive,
  { only, writer }: CatalogOptions = {},
): Promise<Catalog> {
  const { store, signal } = archive;
  const runs = new Map<string, Run | undefined>();
  const pieces: Piece[] = [];
  const records: ArchiveRecord[] = [];
  for await (const object of store.list(PREFIX, signal)) {
    const piece = parseName(object, runs);
    const record = piece === undefined ? parseRecord(object.name) : undefined;
    if (record !== undefined) records.push(record);
    if (piece !== undefined && (only ?? piece.run.clusterId) === piece.run.clusterId) {
      pieces.push(piece);
    }
  }
  const clusterId = onlyCluster(store.url, pieces, writer);
  const timelines: Timeline[] = [];
  for (const [id, own] of Map.groupBy(pieces, ({ run }) => run.timeline)) {
    timelines.push(...(await splitAtForks(archive, timelineOf(id, own))));
  }
  return {
    url: store.url,
    clusterId,
    timelines: timelines.toSorted((a, b) => writtenMsOf(a) - writtenMsOf(b)),
    records,
    retention: rulingRetention(records),
  };
}

export function isListed({ timelines }: Catalog, piece: Piece): boolean {
  return timelines.some((one) => piecesOf(one).some(({ name }) => name === piece.name));
}

/**
 * Checks a writer's keys. Throws an `ArchiveError` if the writer would mix plain and encrypted
 * objects, or if it has none of the keys that the destination uses. The latter is more often caused
 * by a wrong key file than by a new key.
 */
export function checkKeys(archive: Archive, { timelines }: Catalog): void {
  const pieces = timelines.flatMap(piecesOf);
  const isPlain = archive.keys.length === 0;
  const otherKind = pieces.find(({ run }) => (run.keyId === undefined) !== isPlain);
  const unknown = pieces.some((piece) => hasKeyFor(archive, piece)) ? undefined : pieces.at(-1);
  for (const piece of [otherKind, unknown]) if (piece !== undefined) keyFor(archive, piece);
}

function onlyCluster(url: string, pieces: readonly Piece[], writer?: bigint): bigint | undefined {
  const ids = [...new Set(pieces.map(({ run }) => run.clusterId))];
  if (ids.every((id) => id === (writer ?? ids[0]))) return ids[0];
  const names = ids.map((id) => id.toString(16)).toSorted();
  const what =
    ids.length > 1
      ? `${ids.length} clusters (${names.join(", ")})`
      : `the cluster ${names[0]}, but this is the cluster ${writer!.toString(16)}`;
  const rule = "each cluster needs a destination of its own";
  throw new ArchiveError("clusters", `${url} has backups of ${what}; ${rule}`);
}
