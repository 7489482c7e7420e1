import type { Entry } from "./keys.ts";

export interface WatchOptions {
  /** The first revision to report. By default the watch reports the changes from now on. */
  readonly fromRevision?: number | undefined;
  /** Asks for the entry before each change. */
  readonly previous?: boolean | undefined;
  /** Reports only puts, or only deletes. By default the watch reports both. */
  readonly only?: "put" | "delete" | undefined;
  /** Ends the watch. Its loop throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** One change of one key. The changes of a transaction have the same revision. */
export type WatchEvent = {
  readonly key: string;
  readonly keyBytes: Uint8Array;
  readonly revision: number;
  readonly previous: Entry | undefined;
} & (
  | { readonly type: "put"; readonly entry: Entry }
  | { readonly type: "delete"; readonly entry: undefined }
);

/**
 * Every change once and in order, through any failure of members. One loop can read it; leaving the
 * loop ends the watch. Throws `CompactedError` if changes that it has not reported are gone.
 */
export interface Watcher extends AsyncIterable<WatchEvent>, AsyncDisposable {
  /** Resolves when a member has accepted the watch. Rejects if the watch fails before that. */
  readonly ready: Promise<void>;
  /** The same events, with all events of one revision in one array. */
  revisions(): AsyncIterable<WatchEvent[]>;
  /** Ends the watch, and its loop without an error. */
  close(): Promise<void>;
}
