import { bytesToText } from "../../common/base/index.ts";
import { type ClusterMember, idFromHex, memberFromJson } from "./member.ts";
import type { Roster } from "./roster.ts";

// The data of a raft snapshot is etcd's v2 store as JSON (`wal/v2-store.ts` writes it):
//
//   /0/members/<id>/raftAttributes   {"peerURLs":[…],"isLearner":true}
//   /0/members/<id>/attributes       {"name":…,"clientURLs":[…]}
//   /0/removed_members/<id>
//   /1/…                             keys of the v2 API
//   /2/…                             users of the v2 API, which guard only those keys

export interface V2Dump extends Roster {
  /** The keys and directories at the top of the v2 API, such as `/config`. */
  readonly keys: readonly string[];
  /**
   * Whether quord wrote the dump, and not etcd. quord gives every node the `CreatedIndex` 0, while
   * etcd counts from 1.
   */
  readonly isOwn: boolean;
}

interface V2Node {
  readonly CreatedIndex?: number;
  readonly Value?: string;
  readonly Children?: Readonly<Record<string, V2Node>> | null;
}

/** Reads the data of a raft snapshot. Throws SyntaxError. */
export function readV2Dump(data: Uint8Array): V2Dump {
  const root = (JSON.parse(bytesToText(data)) as { Root?: V2Node } | null)?.Root;
  if (root === undefined) throw new SyntaxError("the data of the snapshot are not a v2 store");
  const { 0: cluster, 1: keys } = childrenOf(root);
  const { members, removed_members: removed } = childrenOf(cluster);
  return {
    members: Object.entries(childrenOf(members)).map(([id, node]) => memberOf(id, node)),
    removedIds: Object.keys(childrenOf(removed)).map(idFromHex),
    keys: Object.keys(childrenOf(keys)).map((name) => `/${name}`),
    isOwn: Object.values(childrenOf(members)).some(
      (member) => childrenOf(member)["raftAttributes"]?.CreatedIndex === 0,
    ),
  };
}

function memberOf(id: string, node: V2Node): ClusterMember {
  const { raftAttributes, attributes } = childrenOf(node);
  const { name, clientUrls } = memberFromJson(attributes?.Value ?? "{}");
  return { ...memberFromJson(raftAttributes?.Value ?? "{}"), id: idFromHex(id), name, clientUrls };
}

function childrenOf(node: V2Node | undefined): Readonly<Record<string, V2Node>> {
  return node?.Children ?? {};
}
