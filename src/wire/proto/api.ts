/**
 * Every message of the API as a table, with a type of the same name, and the limits of quord's own
 * methods. The files of `proto/` explain the fields.
 */
export * from "./gen/messages.ts";
export type { Nested } from "./schema.ts";

/**
 * The default and the maximum number of changes in a page, and the most revisions in a
 * TimesRequest.
 */
export const HISTORY_LIMITS = { changesDefault: 100, changes: 1000, revisions: 10_000 } as const;

/**
 * The limits of one rollback: the keys in its range at either revision, the keys that it writes,
 * and the bytes of its log entry. The entry stays below 10 MiB, the largest request limit that etcd
 * advises.
 */
export const ROLLBACK_LIMITS = { keys: 50_000, writes: 20_000, bytes: 8 * 1024 * 1024 } as const;

/** The longest `duration_ms` that a member accepts in an ActivityRequest. */
export const ACTIVITY_LIMITS = { durationMs: 60_000 } as const;
