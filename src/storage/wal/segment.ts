/** A segment with this many bytes of data is finished, and the next one begins. */
export const SEGMENT_BYTES = 64_000_000;

/** A segment of the log, as its file name describes it. */
export interface SegmentName {
  /** The number of the segment, from 0. */
  readonly sequence: number;
  /** The lowest index that an entry in the segment may have: one above the last index before it. */
  readonly index: number;
  readonly file: string;
}

const NAME = /^([0-9a-f]{16})-([0-9a-f]{16})\.wal$/;

export function segmentName(sequence: number, index: number): SegmentName {
  return { sequence, index, file: `${hex16(sequence)}-${hex16(index)}.wal` };
}

/** Returns the segments among the files of a directory, in order. */
export function segmentsOf(files: readonly string[]): SegmentName[] {
  const segments: SegmentName[] = [];
  for (const file of files) {
    const [, sequence, index] = NAME.exec(file) ?? [];
    if (sequence === undefined || index === undefined) continue;
    const segment = { sequence: parseInt(sequence, 16), index: parseInt(index, 16), file };
    if (Number.isSafeInteger(segment.sequence) && Number.isSafeInteger(segment.index)) {
      segments.push(segment);
    }
  }
  return segments.toSorted((a, b) => a.sequence - b.sequence);
}

/** Whether a directory with these files holds a log. */
export function holdsLog(files: readonly string[]): boolean {
  return files.some((file) => file.endsWith(".wal"));
}

/**
 * Returns the segments that can be removed because they have no entry above `index`, oldest first.
 * At least `keep` segments remain; 0 keeps all. The last segment that begins before `index` also
 * remains, because a log is opened at the last segment that begins at or below the snapshot.
 */
export function segmentsToPurge(
  segments: readonly SegmentName[],
  { index, keep }: { index: number; keep: number },
): SegmentName[] {
  if (keep === 0) return [];
  const needed = segments.findLastIndex((segment) => segment.index < index);
  return segments.slice(0, Math.max(0, Math.min(needed, segments.length - keep)));
}

/** A number as 16 hexadecimal digits, as in the names of log and snapshot files. */
export function hex16(value: number): string {
  return value.toString(16).padStart(16, "0");
}
