import type { api, WatchCreateRequest } from "../../../wire/proto/index.ts";
import type { StatusError } from "../../../client/core/index.ts";
import type { Broadcast } from "./broadcast.ts";
import type { Update } from "./update.ts";

/** One watch of a client of the proxy. */
export interface Watcher {
  readonly id: bigint;
  /** The encoded field `watch_id`. */
  readonly idField: Uint8Array;
  readonly token: string;
  readonly request: WatchCreateRequest;
  readonly sink: Sink;
  /** The client was sent all events before this revision. */
  nextRevision: number;
  /** Undefined while the client is too far behind with reading. */
  broadcast: Broadcast | undefined;
}

/** The stream of a watcher. */
export interface Sink {
  /** Sends an update and advances `nextRevision`, or takes the watcher off its broadcast. */
  deliver(watcher: Watcher, update: Update): void;
  /** A member has ended the watch with this response. */
  canceled(watcher: Watcher, response: api.WatchResponse): void;
  /** The watch at a member has resumed on a new stream, perhaps in a restored cluster. */
  resumed(): void;
  failed(error: StatusError): void;
}
