import { randomBytes } from "node:crypto";
import { assert } from "../../common/base/index.ts";
import type { Entry } from "../../wire/proto/index.ts";
import type { Chunks } from "../object-store/index.ts";
import type { Archive } from "./archive.ts";
import type { LogTail } from "./entries.ts";
import { LONG, writeObject } from "./envelope.ts";
import {
  parseName,
  type Run,
  type Segment,
  type SegmentPosition,
  segmentName,
  type Snapshot,
  type SnapshotPosition,
  snapshotName,
} from "./names.ts";
import { encodeSegment } from "./segment.ts";
import { type Description, encodeSnapshot } from "./snapshot.ts";

export interface SnapshotFacts extends SnapshotPosition, Description {}

/** Times are whole milliseconds. For entries without a timestamp, the writer uses its own clock. */
export type SegmentFacts = Pick<SegmentPosition, "revision" | "earliestMs" | "latestMs">;

/**
 * Writes one run. After a failure a call may be repeated, also with more entries. `putSnapshot` may
 * run at the same time as `putSegment`, but two calls of `putSegment` must not overlap.
 */
export class RunWriter {
  readonly run: Run;
  readonly #archive: Archive;
  /** The index of the last entry that this run, or the run that it continues, has shipped. */
  #shipped: number | undefined;

  /**
   * Begins a timeline, which needs a snapshot first. With `tail` it continues a timeline instead:
   * the caller must have checked that the member has the tail's entries (`isSameEntry`). `id` is 12
   * hexadecimal digits that no other run has.
   */
  constructor(
    archive: Archive,
    clusterId: bigint,
    tail?: LogTail | { readonly run: Run; readonly index: number },
    id = randomBytes(6).toString("hex"),
  ) {
    const parent = tail && {
      id: tail.run.id,
      index: "index" in tail ? tail.index : tail.entries.at(-1)!.index,
    };
    const timeline = tail?.run.timeline ?? id;
    this.run = { clusterId, timeline, id, keyId: archive.keys[0]?.id, parent };
    this.#archive = archive;
    this.#shipped = parent?.index;
  }

  /**
   * `file` has the format of `snapshot save`, and its chunks are given back to `spareMemory`. If
   * reading it throws, no object is stored.
   */
  async putSnapshot(file: Chunks, facts: SnapshotFacts): Promise<Snapshot> {
    const name = snapshotName(this.run, facts);
    return (await this.#put(name, encodeSnapshot(file, facts))) as Snapshot;
  }

  /**
   * Stores one or more consecutive entries. If they do not follow the last shipped entry, the
   * segment's name marks the gap. A restore can then use them only from a snapshot at the index
   * just before them, or from a later snapshot.
   */
  async putSegment(entries: readonly Entry[], facts: SegmentFacts): Promise<Segment> {
    const [firstIndex, lastIndex] = [entries[0]!.index, entries.at(-1)!.index];
    const isStart = this.#shipped === undefined || firstIndex > this.#shipped + 1;
    const name = segmentName(this.run, { ...facts, firstIndex, lastIndex, isStart });
    const segment = await this.#put(name, [encodeSegment(entries)]);
    this.#shipped = lastIndex;
    return segment as Segment;
  }

  async #put(name: string, content: Chunks | Uint8Array[]): Promise<Snapshot | Segment> {
    const object = parseName({ name, bytes: 0 });
    assert(object !== undefined, `the catalog could not read the name ${name}`);
    const buffering = object.kind === "snapshot" ? LONG : undefined;
    return { ...object, bytes: await writeObject(this.#archive, name, content, buffering) };
  }
}
