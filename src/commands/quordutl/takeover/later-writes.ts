import { fail } from "../../../wire/proto/index.ts";
import {
  fetchHashKv,
  fetchLogEnd,
  type LogEnd,
  type PeerRoute,
} from "../../../consensus/peer/index.ts";
import type { OldState } from "./old-state.ts";

export type Progress = Pick<OldState, "clusterId" | "term" | "index" | "revision">;

/**
 * Says in which way the running member at `route` is ahead of the stopped one; undefined if it is
 * not. Throws if there is no valid answer.
 *
 * Logs are compared as in an election, so the later one has every acknowledged write of the other
 * (raft §5.4.1). That includes a write whose commit neither member has heard of. A peer that does
 * not show its log, such as etcd, shows only the revisions that it has applied.
 */
export async function laterWritesAt(route: PeerRoute, own: Progress): Promise<string | undefined> {
  const reply = await fetchLogEnd(route);
  if (reply.kind !== "value")
    throw new Error(reply.kind === "unreached" ? reply.reason : reply.failure.message);
  const end = reply.value;
  if (end === undefined) return laterRevisionAt(route, own);
  const isLater = (end.term - own.term || end.index - own.index) > 0;
  return isLater
    ? `its log ends with ${entryText(end)}, and this one with ${entryText(own)}`
    : undefined;
}

function entryText({ term, index }: LogEnd): string {
  return `entry ${index} of term ${term}`;
}

/** Asks for the next revision, so that a member that is not ahead need not compute a hash. */
async function laterRevisionAt(
  route: PeerRoute,
  { clusterId, revision }: Progress,
): Promise<string | undefined> {
  const reply = await fetchHashKv({ ...route, clusterId }, revision + 1);
  if (reply.kind === "unreached") throw new Error(reply.reason);
  if (reply.kind === "value" || reply.failure === fail("compacted"))
    return `it has writes after revision ${revision}`;
  if (reply.failure === fail("futureRev")) return undefined;
  throw new Error(reply.failure.message);
}
