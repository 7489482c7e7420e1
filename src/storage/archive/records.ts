/**
 * Records are small facts that a destination stores beside its backups. A record's name holds all
 * its data, so reading it needs no key. A record is never overwritten, which a bucket with Object
 * Lock would refuse.
 *
 *   quord-v1/retention-v1-SERIAL-{KEEP,forever}-SINCE
 *   quord-v1/restore-v1-REVISION-FOUNDING-MEMBER
 *   quord-v1/owner-v1-TIMELINE-OWNER-SINCE
 *
 * Records have no folder of their own: if root created that folder, the backup's user could not
 * write to it.
 */
import { textToBytes } from "../../common/base/index.ts";
import type { Archive } from "./archive.ts";

export interface RetentionRecord {
  readonly kind: "retention";
  /**
   * Increases when the retention is shortened. Among the records with the highest serial, the one
   * with the longest retention applies.
   */
  readonly serial: number;
  /** Infinity: for ever. */
  readonly keepMs: number;
  /** When the record was written, in milliseconds since 1970. */
  readonly sinceMs: number;
}

/** A member was restored from this destination. */
export interface RestoreRecord {
  readonly kind: "restore";
  /** The revision at which the member begins. */
  readonly revision: number;
  /** Identifies the new cluster: equal for those of its members that got the same state. */
  readonly founding: bigint;
  readonly member: bigint;
}

/** Whose a timeline is: see `plans/owners.ts`. */
export interface OwnerRecord {
  readonly kind: "owner";
  readonly timeline: string;
  /** Up to 16 hexadecimal digits. */
  readonly owner: string;
  /** When the record was written, in milliseconds since 1970. */
  readonly sinceMs: number;
}

export type ArchiveRecord = RetentionRecord | RestoreRecord | OwnerRecord;

export function recordName(record: ArchiveRecord): string {
  if (record.kind === "owner") {
    return `quord-v1/owner-v1-${record.timeline}-${record.owner}-${record.sinceMs}`;
  }
  if (record.kind === "restore") {
    const { revision, founding, member } = record;
    return `quord-v1/restore-v1-${revision}-${founding.toString(16)}-${member.toString(16)}`;
  }
  const { serial, keepMs, sinceMs } = record;
  return `quord-v1/retention-v1-${serial}-${keepMs === Infinity ? "forever" : keepMs}-${sinceMs}`;
}

const RETENTION = /^quord-v1\/retention-v1-(\d{1,15})-(\d{1,15}|forever)-(\d{1,15})$/;
const LATER_RETENTION = /^quord-v1\/retention-v(?!1-)\d+-/;
const OWNER = /^quord-v1\/owner-v1-([\da-f]{12})-([\da-f]{1,16})-(\d{1,15})$/;
const RESTORE = /^quord-v1\/restore-v1-(\d{1,16})-([\da-f]{1,16})-([\da-f]{1,16})$/;

/**
 * Returns undefined if the name is not a record's. A retention record of a later format version is
 * read as "keep everything".
 */
export function parseRecord(name: string): ArchiveRecord | undefined {
  if (LATER_RETENTION.test(name)) {
    return { kind: "retention", serial: Infinity, keepMs: Infinity, sinceMs: 0 };
  }
  const [, serial, keep, since] = RETENTION.exec(name) ?? [];
  if (serial !== undefined) {
    const keepMs = keep === "forever" ? Infinity : Number(keep);
    return { kind: "retention", serial: Number(serial), keepMs, sinceMs: Number(since) };
  }
  const [, timeline = "", owner, written] = OWNER.exec(name) ?? [];
  if (owner !== undefined) return { kind: "owner", timeline, owner, sinceMs: Number(written) };
  const [, revision, founding, member] = RESTORE.exec(name) ?? [];
  if (revision === undefined) return undefined;
  const ids = { founding: BigInt(`0x${founding}`), member: BigInt(`0x${member}`) };
  return { kind: "restore", revision: Number(revision), ...ids };
}

/** The retention record that is in force. Among equal records, the oldest is chosen. */
export function rulingRetention(records: readonly ArchiveRecord[]): RetentionRecord | undefined {
  return records
    .filter((record) => record.kind === "retention")
    .toSorted((a, b) => b.serial - a.serial || b.keepMs - a.keepMs || a.sinceMs - b.sinceMs)[0];
}

/** The present records of restores, without a listing of the backups. Fails with a `StoreError`. */
export async function readRestoreRecords({ store, signal }: Archive): Promise<ArchiveRecord[]> {
  const objects = await Array.fromAsync(store.list("quord-v1/restore-v1-", signal));
  return objects.flatMap(({ name }) => parseRecord(name) ?? []);
}

/** Stores a record in the destination. Fails with a `StoreError`. */
export function writeRecord({ store, signal }: Archive, record: ArchiveRecord): Promise<void> {
  async function* content(): AsyncIterable<Uint8Array> {
    yield textToBytes(`quord backup: a record (${record.kind}); its name is its content\n`);
  }
  return store.put(recordName(record), content(), signal);
}
