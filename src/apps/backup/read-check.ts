import {
  type Archive,
  ArchiveError,
  type DataObject,
  StoreError,
  UnreadableError,
} from "../../storage/archive/index.ts";

/** How many segments a check reads. Each costs one request to S3. */
export const SEGMENT_READS = { atStart: 100, periodic: 3 };

/**
 * Reads the first bytes of objects, because a listing also shows those that are archived or belong
 * to another user. A busy cluster has thousands of segments, so each check reads only some of them.
 */
export class ReadCheck {
  readonly #archive: Archive;
  /** The number of checks so far. Each begins one segment later, so that all get their turn. */
  #checks = 0;

  constructor(archive: Archive) {
    this.#archive = archive;
  }

  /**
   * Reads the snapshot, up to `count` objects that look unreadable, and up to `count` segments.
   * Resolves to the cause of the first failure, or to undefined if there is none. Rejects with a
   * `StoreError` if the store fails as a whole.
   */
  async lossAmong(objects: readonly DataObject[], count: number): Promise<string | undefined> {
    const { store, signal } = this.#archive;
    const snapshots = objects.filter(({ kind }) => kind === "snapshot");
    const suspects = objects.filter(({ looksUnreadable }) => looksUnreadable);
    const segments = objects.filter(({ kind }) => kind === "segment");
    const offset = this.#checks++;
    const chosen = [snapshots, suspects, segments].flatMap((all) => spread(all, { count, offset }));
    for (const object of new Set(chosen)) {
      const result = await tryRead(this.#archive, object, () => store.peek(object.name, signal));
      if (result instanceof Error) return result.message;
    }
    return undefined;
  }
}

/**
 * Resolves to the result of `read`, or to its error if an object is the cause. Rejects with a
 * `StoreError` if the store fails as a whole, so that it cannot even look `object` up.
 */
export async function tryRead<T>(
  { store, signal }: Archive,
  object: DataObject,
  read: () => Promise<T>,
): Promise<T | ArchiveError | UnreadableError> {
  for (let tries = 1; ; tries++) {
    try {
      return await read();
    } catch (error) {
      if (error instanceof ArchiveError) return error;
      if (!(error instanceof StoreError)) throw error;
      await store.sizeOf(object.name, signal);
      // The store may have been away during the read, and have come back since.
      if (error.problem === "unavailable" && tries === 1) continue;
      return error instanceof UnreadableError ? error : new UnreadableError(error, object);
    }
  }
}

/** At most `count` of the objects, at even distances. */
function spread(
  objects: readonly DataObject[],
  { count, offset }: { readonly count: number; readonly offset: number },
): DataObject[] {
  const distance = Math.ceil(objects.length / count);
  return objects.filter((_, at) => at % distance === offset % distance);
}
