/**
 * The request with which members of quord compare their state:
 *
 *   GET /quord/state/v1/INDEX    with X-Etcd-Cluster-ID and X-Raft-To, both in hexadecimal
 *   200  {"index":7,"revision":3,"keys":1,"leases":0,"auth":0}, or null for no summary
 *   404  the peer is etcd, or a quord without this version
 *   412  the peer is another member than the one that was meant
 *
 * Any change to what a summary covers, or to how a digest is computed, needs a new version in the
 * path and in `heartbeat-summaries.ts`. Otherwise a rolling upgrade would stop its first member.
 */
import type { StateSummary } from "../member/index.ts";

export const SUMMARY_PATH = "/quord/state/v1/";
export const SUMMARY_BYTES_MAX = 4096;

/** Parses the body of an answer. Throws if it is neither a summary nor null. */
export function parseSummary(text: string): StateSummary | undefined {
  const found = JSON.parse(text) as StateSummary | null;
  if (found === null) return undefined;
  const { index, revision, keys, leases, auth } = found;
  const summary = { index, revision, keys, leases, auth };
  if (Object.values(summary).every(Number.isSafeInteger)) return summary;
  throw new Error("not the summary of a state");
}
