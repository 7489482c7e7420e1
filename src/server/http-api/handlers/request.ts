import type { CatalogView } from "../../../client/directory/index.ts";
import type { RequestHead } from "../../grpc-and-json/index.ts";
import type { Session } from "../calls/session.ts";
import type { Query } from "./query.ts";
import type { Reply } from "./reply.ts";

/** What a handler gets. */
export interface ApiRequest {
  readonly head: RequestHead;
  /** The variable parts of the path, without their escapes. */
  readonly parts: readonly Uint8Array[];
  readonly query: Query;
  readonly body: Uint8Array;
  readonly session: Session;
  readonly reply: Reply;
  /**
   * A local copy of the services, if the program has one. It is used when the cluster is
   * unreachable.
   */
  readonly catalog?: CatalogView | undefined;
}

/** Answers through `reply`, or rejects with `Problem` or `StatusError`. */
export type Handler = (request: ApiRequest) => Promise<void>;

/** The longest TTL that a cluster grants. */
export const TTL_SECONDS_MAX = 9_000_000_000;
