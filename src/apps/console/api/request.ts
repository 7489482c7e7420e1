import type { CallContext, Client } from "../../../client/core/index.ts";
import type { Query } from "../../../server/http-api/index.ts";
import type { Principal } from "../access/principal.ts";
import type { Lane } from "../load/lanes.ts";
import type { Aborts } from "./rollouts/aborts.ts";

export interface ApiRequest {
  /** Calls any member, with exactly the rights of the person. See `pagingClient`. */
  readonly client: Client;
  /** The signed-in person. `principal.survey` asks each member separately. */
  readonly principal: Principal;
  readonly query: Query;
  /** The JSON object of the request; empty if there is no body, or if the route `takesBytes`. */
  readonly body: Readonly<Record<string, unknown>>;
  /** The body as it was sent. */
  readonly bytes: Uint8Array;
  /** Aborts when the browser has closed the request. */
  readonly signal: AbortSignal;
  /** For the calls of this request: its `signal`, and one deadline for all of them. */
  readonly context: CallContext;
  readonly isTeam: boolean;
  /** Those of all sessions. */
  readonly aborts: Aborts;
}

/** Answers with JSON or a file. It may throw `Problem` and `StatusError`. */
export type Handler = (request: ApiRequest) => Promise<object | Download>;

/** The handlers of `jobs/console-thread.ts`. */
export type JobName = "export" | "import" | "previewImport" | "rename" | "previewRename";

/** A request on its way to that thread. */
export interface Job {
  readonly name: JobName;
  readonly isWrite: boolean;
  readonly rawQuery: string;
  readonly parameters: readonly string[];
  readonly bytes: Uint8Array;
}

/** A job was ended at a limit of memory or time, and has written nothing. */
export class JobTooCostly extends Error {}

/** What a handler gets in that thread. */
export type JobRequest = Pick<ApiRequest, "client" | "query" | "bytes" | "context">;

export interface Route {
  /** A handler runs on the event loop. One that holds a whole file or folder must be a job. */
  readonly handler: Handler | JobName;
  /** By default `usual`. A job needs `large`. */
  readonly lane?: Lane;
  /** Set if a caller who may read no key of the folder `prefix` is refused before the body. */
  readonly readsFolder?: true;
  /** The query parameters that the route takes. A request with any other parameter is refused. */
  readonly parameters: readonly string[];
  /** Set if the body of a request is passed on as bytes, and is not parsed as JSON. */
  readonly takesBytes?: true;
}

type Parts = AsyncIterable<Uint8Array | string> | Iterable<Uint8Array | string>;

/**
 * A file for the browser to save. A failure before the first part is answered as a problem; a later
 * one cuts the connection, so that half a file never looks whole.
 */
export class Download {
  /** Characters other than letters, digits, `.` and `-` become `_`, so do not pass stored text. */
  readonly fileName: string;
  /** Consumed at the pace of the browser. A part must not be modified after it was yielded. */
  readonly parts: Parts;

  constructor(fileName: string, parts: Parts) {
    this.fileName = fileName.replaceAll(/[^\w.-]/g, "_");
    this.parts = parts;
  }
}
