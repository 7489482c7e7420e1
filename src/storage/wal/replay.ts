import { copyBytes, equalBytes } from "../../common/base/index.ts";
import {
  decodeLogMetadata,
  ENTRY_TYPE,
  type Entry,
  entryBytes,
  type HardState,
  type LogMetadata,
  ProtoError,
  Reader,
  readEntry,
  readHardState,
  readWalSnapshot,
  type SnapshotMeta,
} from "../../wire/proto/index.ts";
import { commitsPreviousChange, isChange } from "./changes.ts";
import { WalError } from "./errors.ts";
import { type Frame, RECORD } from "./record.ts";
import type { SegmentName } from "./segment.ts";

/**
 * The position of an entry's record: the number of its segment in this replay, and the offset in
 * the segment.
 */
export interface Place {
  readonly segment: number;
  readonly offset: number;
}

/** The state that a log contains. */
export interface Recovered {
  readonly metadata: LogMetadata;
  /** The bytes of the metadata record, which all later segments repeat. */
  readonly metadataBytes: Uint8Array;
  /** The last committed snapshot position; index 0 if there is none. */
  readonly snapshot: SnapshotMeta;
  readonly hardState: HardState | undefined;
  /** The index of the last entry, or of the snapshot if no entry follows it. */
  readonly lastIndex: number;
  readonly lastChange: LoggedChange | undefined;
  /** Returns the place of an entry after the snapshot; `undefined` after the last one. */
  readonly placeOf: (index: number) => Place | undefined;
}

/** An entry that changes the members. */
export interface LoggedChange {
  readonly index: number;
  /** The index that it proves to be committed, whatever the hard state says; 0 for none. */
  readonly provenCommit: number;
}

const NO_INDEX = -1;

/** A place is stored as one number, with the offset in the low 40 bits and the segment above. */
const SEGMENT_STEP = 2 ** 40;

/**
 * Reads the records of a log in order. A later entry replaces the one of its index and all after
 * it. The last hard state counts. The metadata must not change. Of an entry only the place is kept,
 * so that a log of any size can be checked before the member starts.
 */
export class Replay {
  /** The running checksum. */
  crc = 0;
  /**
   * Set if the last record is a snapshot position that is not committed: its offset in the segment,
   * and the running checksum before it.
   */
  unfinished: { readonly offset: number; readonly crc: number } | undefined;
  readonly #segments: SegmentName[] = [];
  #recordsInSegment = 0;
  #metadata: Uint8Array | undefined;
  #hardState: HardState | undefined;
  #hardStatePlace = 0;
  readonly #snapshots: SnapshotMeta[] = [];
  /** Places of the entries from `#firstIndex` on. */
  readonly #places: number[] = [];
  #firstIndex = 1;
  /** The indices at which the term changes, in ascending order. */
  readonly #terms: { readonly index: number; readonly term: number }[] = [];
  readonly #changes: LoggedChange[] = [];
  /**
   * Entries up to this index were replaced by a leader's snapshot, and never appear in the log
   * again.
   */
  #replacedTo = 0;
  /**
   * The index of a snapshot whose term differs from that of the log's entry at this index, so that
   * it came from a leader and replaces the log. NO_INDEX if there is none, or once an entry follows
   * it.
   */
  #receivedIndex = NO_INDEX;
  readonly #reader = new Reader(new Uint8Array(0));

  /** Begins the next segment of the list. The following records are in it. */
  beginSegment(segment: SegmentName): void {
    this.#segments.push(segment);
    this.#recordsInSegment = 0;
  }

  /**
   * Whether the current segment's first two records, checksum and metadata, have been read. They
   * are synced before a segment gets its name, so no crash can tear them.
   */
  get segmentIsBegun(): boolean {
    return this.#recordsInSegment >= 2;
  }

  /** The ids of member and cluster, once a segment has begun. */
  get metadata(): Recovered["metadata"] | undefined {
    return this.#metadata && decodeLogMetadata(this.#metadata);
  }

  /** The last commit index so far. */
  get commit(): number {
    return this.#hardState?.commit ?? 0;
  }

  /** The index that the next entry should have. */
  get nextIndex(): number {
    if (this.#places.length > 0) return this.#firstIndex + this.#places.length;
    return this.#segments.at(-1)?.index ?? 0;
  }

  /**
   * Reads a complete record. Returns false if its checksum is wrong. Throws WalError if the
   * checksum is right but the record is not allowed here.
   */
  accept(frame: Frame, bytes: Uint8Array, offset: number): boolean {
    const { crc } = this;
    if (!this.#checksumHolds(frame, bytes)) return false;
    const place = (this.#segments.length - 1) * SEGMENT_STEP + offset;
    try {
      this.#record(frame, bytes, place);
    } catch (error) {
      if (error instanceof ProtoError) this.#refuse(error.message, place);
      throw error;
    }
    this.#recordsInSegment++;
    const isAhead = frame.type === RECORD.snapshot && this.#snapshots.at(-1)!.index > this.commit;
    this.unfinished = isAhead ? { offset, crc } : undefined;
    return true;
  }

  /**
   * Returns the state. Undefined if an earlier segment is needed: no snapshot position in these
   * segments is committed and followed by all of its entries.
   */
  finish(): Recovered | undefined {
    const { commit } = this;
    const snapshot = this.#snapshots.findLast((meta) => meta.index <= commit);
    const firstSegment = this.#segments[0];
    if (snapshot === undefined || firstSegment === undefined) return undefined;
    if (firstSegment.index > snapshot.index) return undefined;
    this.#checkTerms(snapshot);
    // If a leader's snapshot has replaced the log and no entry was written since, the old entries
    // after its index are dropped.
    if (this.#receivedIndex === snapshot.index) this.#truncate(snapshot.index + 1);
    const lastIndex = this.#lastIndex(snapshot);
    if (commit > lastIndex) {
      const reason = `state.commit ${commit} is out of range [${snapshot.index}, ${lastIndex}]`;
      this.#refuse(reason, this.#hardStatePlace);
    }
    const metadataBytes = this.#metadata!;
    return {
      metadata: decodeLogMetadata(metadataBytes),
      metadataBytes,
      snapshot,
      hardState: this.#hardState,
      lastIndex,
      lastChange: this.#changes.at(-1),
      placeOf: (index) => this.#placeOf(index),
    };
  }

  #checksumHolds(frame: Frame, bytes: Uint8Array): boolean {
    if (frame.type === RECORD.crc) {
      const isFirst = this.#segments.length === 1 && this.#recordsInSegment === 0;
      if (frame.hasData || !(isFirst || frame.crc === this.crc)) return false;
    } else {
      const computed = frame.checksum(this.crc, bytes);
      if (this.#recordsInSegment === 0 || computed !== frame.crc) return false;
    }
    this.crc = frame.crc;
    return true;
  }

  /**
   * Handles a record. The checksum does not cover its type, so records that a flipped bit in the
   * type could produce are refused.
   */
  #record(frame: Frame, bytes: Uint8Array, place: number): void {
    if (this.#recordsInSegment === 1 && frame.type !== RECORD.metadata) {
      this.#refuse("the segment does not begin with metadata", place);
    }
    if (!frame.hasData && frame.type !== RECORD.crc) this.#refuse("record without data", place);
    const r = this.#reader;
    r.bytes = bytes;
    r.at = frame.dataStart;
    r.end = frame.dataEnd;
    switch (frame.type) {
      case RECORD.entry:
        return this.#entry(readEntry(r), frame.dataEnd - frame.dataStart, place);
      case RECORD.state:
        return this.#state(readHardState(r), place);
      case RECORD.metadata:
        return this.#metadataRecord(bytes.subarray(frame.dataStart, frame.dataEnd), place);
      case RECORD.snapshot:
        return this.#snapshot(readWalSnapshot(r));
      case RECORD.crc:
        return;
      default:
        this.#refuse(`unexpected block type ${frame.type}`, place);
    }
  }

  #entry(entry: Entry, dataBytes: number, place: number): void {
    const { index, term } = entry;
    const fault = faultOfEntry(entry, dataBytes);
    if (fault !== undefined) this.#refuse(fault, place);
    if (index <= this.#replacedTo) {
      this.#refuse(`entry ${index} comes after entry ${this.#firstIndex}`, place);
    }
    this.#receivedIndex = NO_INDEX;
    const at = index - this.#firstIndex;
    if (at > this.#places.length && this.#places.length > 0) {
      // Only a snapshot of the leader may leave a gap, and it replaces all entries before it.
      // `finish` checks that there is one.
      this.#replacedTo = index - 1;
    }
    if (at >= 0 && at <= this.#places.length) {
      this.#truncate(index);
    } else {
      // The entries that are replaced may begin in a segment that was not read.
      this.#truncate(this.#firstIndex);
      this.#firstIndex = index;
    }
    this.#places.push(place);
    if (this.#terms.at(-1)?.term !== term) this.#terms.push({ index, term });
    if (!isChange(entry)) return;
    const previous = commitsPreviousChange(entry) ? this.#changes.at(-1) : undefined;
    this.#changes.push({ index, provenCommit: previous?.index ?? 0 });
  }

  /** Removes the entries from an index on. The index must not be before the first entry. */
  #truncate(index: number): void {
    this.#places.length = Math.max(0, Math.min(this.#places.length, index - this.#firstIndex));
    while ((this.#terms.at(-1)?.index ?? -1) >= index) this.#terms.pop();
    while ((this.#changes.at(-1)?.index ?? -1) >= index) this.#changes.pop();
  }

  /**
   * Notes a snapshot position. If the log has an entry at its index with the same term, the entries
   * after it remain valid. If that entry has another term, the snapshot came from a leader and
   * replaces the log.
   */
  #snapshot(meta: SnapshotMeta): void {
    this.#snapshots.push(meta);
    const { index, term } = meta;
    const isWithin = index >= this.#firstIndex && index < this.#firstIndex + this.#places.length;
    if (!isWithin) return;
    if (this.#terms.findLast((run) => run.index <= index)!.term !== term) {
      this.#receivedIndex = index;
    }
  }

  #state(state: HardState, place: number): void {
    if (state.term === 0) this.#refuse("hard state of term 0", place);
    this.#hardState = state;
    this.#hardStatePlace = place;
  }

  #metadataRecord(bytes: Uint8Array, place: number): void {
    if (this.#metadata === undefined) {
      decodeLogMetadata(bytes);
      this.#metadata = copyBytes(bytes);
    } else if (!equalBytes(this.#metadata, bytes)) {
      this.#refuse("metadata differs from that of the records before", place);
    }
  }

  #checkTerms(snapshot: SnapshotMeta): void {
    for (const other of this.#snapshots) {
      if (other.index !== snapshot.index || other.term === snapshot.term) continue;
      this.#refuse(`snapshot ${snapshot.index} has terms ${other.term} and ${snapshot.term}`, 0);
    }
  }

  #lastIndex(snapshot: SnapshotMeta): number {
    const first = this.#places[0];
    const last = this.#firstIndex + this.#places.length - 1;
    if (first === undefined || last <= snapshot.index) return snapshot.index;
    if (this.#firstIndex > snapshot.index + 1) {
      const reason = `slice bounds out of range, entry ${this.#firstIndex - 1} is missing`;
      this.#refuse(reason, first);
    }
    return last;
  }

  #placeOf(index: number): Place | undefined {
    const place = this.#places[index - this.#firstIndex];
    if (place === undefined) return undefined;
    return { segment: Math.floor(place / SEGMENT_STEP), offset: place % SEGMENT_STEP };
  }

  #refuse(reason: string, place: number): never {
    const file = this.#segments[Math.floor(place / SEGMENT_STEP)]!.file;
    throw new WalError(reason, { file, offset: place % SEGMENT_STEP });
  }
}

/** Why no writer can have made this entry of a record with `dataBytes`; undefined if one can. */
export function faultOfEntry(entry: Entry, dataBytes: number): string | undefined {
  const { index, term, type } = entry;
  if (index === 0 || term === 0 || type > ENTRY_TYPE.confChangeV2) {
    return `entry ${index} of term ${term} and type ${type} cannot be`;
  }
  // A hard state whose type bit was flipped reads as an entry of type 1 or 2 without data.
  if (type !== ENTRY_TYPE.normal && entry.data.length === 0 && dataBytes < entryBytes(entry)) {
    return `entry ${index} has no data`;
  }
  return undefined;
}
