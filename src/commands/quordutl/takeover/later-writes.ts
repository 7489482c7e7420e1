import { fail } from "../../../wire/proto/index.ts";
import {
  fetchHashKv,
  fetchLogEnd,
  type LogEnd,
  type PeerReply,
  type PeerRoute,
} from "../../../consensus/peer/index.ts";

/** How far a member's data goes. A member that runs shows only one of `end` and `revision`. */
export interface Progress {
  readonly clusterId: bigint;
  readonly end?: LogEnd;
  readonly revision?: number;
}

/** Asks the running member at `route`. Throws if there is no valid answer. */
export async function progressAt(route: PeerRoute, clusterId: bigint): Promise<Progress> {
  const end = valueOf(await fetchLogEnd(route));
  if (end !== undefined) return { clusterId, end };
  const { revision } = valueOf(await fetchHashKv({ ...route, clusterId }, 0));
  return { clusterId, revision };
}

/**
 * Says in which way the running member at `route` is ahead of `own`; undefined if it is
 * not. Throws if there is no valid answer.
 *
 * Logs are compared as in an election, so the later one has every acknowledged write of the other
 * (raft §5.4.1). That includes a write whose commit neither member has heard of. A peer that does
 * not show its log, such as etcd, shows only the revisions that it has applied.
 */
export async function laterWritesAt(route: PeerRoute, own: Progress): Promise<string | undefined> {
  const end = own.end && valueOf(await fetchLogEnd(route));
  if (own.end === undefined || end === undefined) return laterRevisionAt(route, own);
  const isLater = (end.term - own.end.term || end.index - own.end.index) > 0;
  return isLater
    ? `its log ends with ${entryText(end)}, and this one with ${entryText(own.end)}`
    : undefined;
}

function valueOf<T>(reply: PeerReply<T>): T {
  if (reply.kind === "value") return reply.value;
  throw new Error(reply.kind === "unreached" ? reply.reason : reply.failure.message);
}

function entryText({ term, index }: LogEnd): string {
  return `entry ${index} of term ${term}`;
}

/** Asks for the next revision, so that a member that is not ahead need not compute a hash. */
async function laterRevisionAt(
  route: PeerRoute,
  { clusterId, revision }: Progress,
): Promise<string | undefined> {
  if (revision === undefined) throw new Error("it does not show its log");
  const reply = await fetchHashKv({ ...route, clusterId }, revision + 1);
  if (reply.kind === "unreached") throw new Error(reply.reason);
  if (reply.kind === "value" || reply.failure === fail("compacted"))
    return `it has writes after revision ${revision}`;
  if (reply.failure === fail("futureRev")) return undefined;
  throw new Error(reply.failure.message);
}
