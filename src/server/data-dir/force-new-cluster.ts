import { textToBytes } from "../../common/base/index.ts";
import {
  CONF_CHANGE_TYPE,
  decodeConfChange,
  encodeConfChange,
  ENTRY_TYPE,
  type Entry,
  type HardState,
} from "../../wire/proto/index.ts";
import type { OpenedWal } from "../../storage/disk/index.ts";
import { idToHex, memberToJson } from "../../state/cluster/index.ts";
import type { BasicLogger } from "../../consensus/member/index.ts";
import type { MemoryStorage } from "../../consensus/raft/index.ts";
import { BootError } from "./refusals.ts";

/** etcd assumes this URL for a member that its own log does not name. */
const PEER_URLS = ["http://localhost:2380"];

const REVISIONS_WARNING =
  "this member may use revisions again that the removed members have used, so watches may miss " +
  'writes; restart the clients, or use "quordutl takeover" as docs/guides/recovery.md shows';

const REMOVED =
  "this member was removed from its cluster, so it cannot become the only one. Remove the flag, " +
  'and run "quordutl takeover" on its directory; see docs/guides/recovery.md';

const NO_STATE: HardState = { term: 0, vote: 0n, commit: 0 };

/** What the page file has. */
interface StoredState {
  readonly storedIndex: number;
  readonly members: { allKnown(): readonly { readonly id: bigint }[] };
}

/**
 * Makes a member the only one of its cluster (`--force-new-cluster`): appends entries that remove
 * all others, and commits them without a quorum. For clusters whose other members are lost for
 * good: if one of them came back, there would be two clusters. Fills raft's memory of the log, and
 * resolves when the log is durable (etcd: `bootstrapWALFromSnapshot`).
 *
 * etcd drops entries beyond the commit index in the log. But the log often records a commit only
 * with the next write, so acknowledged writes would be lost. quord keeps all entries of the log: no
 * other member is left that could have a different one. Only this member's own removal must never
 * be applied, since no voter would be left. The log ends before that entry, as in etcd. Rejects
 * with BootError if it is committed.
 */
export async function forceNewCluster(
  opened: OpenedWal,
  storage: MemoryStorage,
  { state, logger }: { readonly state: StoredState; readonly logger: BasicLogger },
): Promise<void> {
  const { metadata, hardState: before = NO_STATE, wal } = opened;
  const members = new Set(state.members.allKnown().map(({ id }) => id));
  for await (const entries of opened.entries()) {
    const end = entries.findIndex(
      (one) => one.index > state.storedIndex && removes(one, metadata.nodeId),
    );
    if (end >= 0 && entries[end]!.index <= before.commit) throw new BootError(REMOVED);
    const kept = end < 0 ? entries : entries.slice(0, end);
    storage.append(kept);
    for (const entry of kept) if (entry.index > state.storedIndex) follow(members, entry);
    if (end >= 0) break;
  }
  const after = storage.lastIndex;
  // A torn write can leave the entries of a new term without their hard state.
  const term = Math.max(before.term, storage.term(after)!);
  const forced = removals(members, metadata.nodeId, { term, after });
  const hardState = { ...before, term, commit: after + forced.length };
  await wal.append({ hardState, entries: forced, mustSync: true });
  storage.append(forced);
  storage.setHardState(hardState);
  logger.info("forcing restart member", {
    "cluster-id": idToHex(metadata.clusterId),
    "local-member-id": idToHex(metadata.nodeId),
    "wal-commit-index": before.commit,
    "commit-index": hardState.commit,
  });
  if (forced.length > 0) logger.warn(REVISIONS_WARNING);
}

function removes({ type, data }: Entry, id: bigint): boolean {
  if (type !== ENTRY_TYPE.confChange) return false;
  const change = decodeConfChange(data);
  return change.type === CONF_CHANGE_TYPE.removeNode && change.nodeId === id;
}

/** Updates the set of member ids if the entry changes the members; ignores other entries. */
function follow(members: Set<bigint>, { type, data }: Entry): void {
  if (type !== ENTRY_TYPE.confChange) return;
  const change = decodeConfChange(data);
  if (change.type === CONF_CHANGE_TYPE.removeNode) members.delete(change.nodeId);
  else members.add(change.nodeId);
}

/**
 * The entries that remove all members but `self`, with the indexes that follow `after`. If `self`
 * is not a member, an entry that adds it comes first, because there must always be a voter.
 */
function removals(
  members: ReadonlySet<bigint>,
  self: bigint,
  { term, after }: { readonly term: number; readonly after: number },
): Entry[] {
  const named = { id: self, peerUrls: PEER_URLS, isLearner: false, name: "", clientUrls: [] };
  const add = {
    type: CONF_CHANGE_TYPE.addNode,
    nodeId: self,
    context: textToBytes(memberToJson(named)),
  };
  const others = [...members].filter((id) => id !== self).sort((a, b) => (a < b ? -1 : 1));
  const changes = others.map((nodeId) => ({
    type: CONF_CHANGE_TYPE.removeNode,
    nodeId,
    context: new Uint8Array(0),
  }));
  return (members.has(self) ? changes : [add, ...changes]).map((change, i) => ({
    term,
    index: after + 1 + i,
    type: ENTRY_TYPE.confChange,
    data: encodeConfChange({ id: 0n, ...change }),
  }));
}
