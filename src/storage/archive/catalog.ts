import type { Archive } from "./archive.ts";
import { keyFor } from "./envelope.ts";
import { ArchiveError } from "./errors.ts";
import { splitAtForks } from "./forks.ts";
import { parseName, type Piece, PREFIX, type Run } from "./names.ts";
import { type Timeline, timelineOf, writtenMsOf } from "./timeline.ts";

/** What an archive holds of one cluster. */
export interface Catalog {
  readonly url: string;
  /** Undefined for an empty archive. */
  readonly clusterId: bigint | undefined;
  /** The one that was written last stands last. */
  readonly timelines: readonly Timeline[];
}

export interface CatalogOptions {
  /** Leaves out the objects of all other clusters. */
  readonly only?: bigint | undefined;
  /** The cluster that is about to write. Objects of any other one are an error. */
  readonly writer?: bigint | undefined;
}

/**
 * Lists the archive once, and reads two segments for each two runs that overlap. Fails with a
 * `StoreError`, or with an `ArchiveError` for a second cluster, keys that do not fit, or a version.
 */
export async function readCatalog(
  archive: Archive,
  { only, writer }: CatalogOptions = {},
): Promise<Catalog> {
  const { store, signal } = archive;
  const runs = new Map<string, Run | undefined>();
  const pieces: Piece[] = [];
  for await (const object of store.list(PREFIX, signal)) {
    const piece = parseName(object, runs);
    if (piece !== undefined && (only ?? piece.run.clusterId) === piece.run.clusterId) {
      pieces.push(piece);
    }
  }
  const clusterId = onlyCluster(store.url, pieces, writer);
  for (const piece of pieces) keyFor(archive, piece);
  const timelines: Timeline[] = [];
  for (const [id, own] of Map.groupBy(pieces, ({ run }) => run.timeline)) {
    timelines.push(...(await splitAtForks(archive, timelineOf(id, own))));
  }
  return {
    url: store.url,
    clusterId,
    timelines: timelines.toSorted((a, b) => writtenMsOf(a) - writtenMsOf(b)),
  };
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
