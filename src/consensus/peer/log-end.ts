/**
 * The request with which a takeover learns whether a running member has later writes:
 *
 *   GET /quord/log-end
 *   200  {"term":3,"index":41}, the last entry of the member's log, committed or not
 *   404  the peer is etcd, or quord 2.0.0 or earlier
 */
import type { Entry } from "../../wire/proto/index.ts";

export const LOG_END_PATH = "/quord/log-end";

export type LogEnd = Pick<Entry, "term" | "index">;

/** Parses the body of an answer. Throws if it is not a position. */
export function parseLogEnd(text: string): LogEnd {
  const { term, index } = JSON.parse(text) as LogEnd;
  if (Number.isSafeInteger(term) && Number.isSafeInteger(index)) return { term, index };
  throw new Error("not the end of a log");
}
