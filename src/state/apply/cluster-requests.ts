import { api, decodeMessage, V2Request, REQUEST, withAnyText } from "../../wire/proto/index.ts";
import { type Members, refusalOfClusterVersion, versionOf } from "../cluster/index.ts";
import { Unsupported, v2Keys } from "./unsupported.ts";

interface ClusterRequest {
  readonly field: number;
  readonly body: Uint8Array;
  /**
   * Whether the change is also written to the page file. If false, as when old entries are
   * replayed, only the member list in memory changes.
   */
  readonly store: boolean;
}

/**
 * Applies a request about the cluster itself: its version, a member's name and URLs, a downgrade.
 * Returns whether the cluster version went down. Throws PageMiss, and has changed nothing then.
 */
export function applyClusterRequest(members: Members, request: ClusterRequest): boolean {
  const { field, body, store } = request;
  switch (field) {
    case REQUEST.v2:
      return applyV2Request(members, request);
    case REQUEST.clusterVersionSet: {
      const { ver } = decodeMessage(api.ClusterVersionSetRequest, body);
      return setVersion(members, ver, { store });
    }
    case REQUEST.clusterMemberAttrSet: {
      const set = decodeMessage(withAnyText(api.ClusterMemberAttrSetRequest), body);
      const { name = "", clientUrls = [] } = set.memberAttributes ?? {};
      // etcd stores the name as JSON, with U+FFFD for each byte that is not UTF-8.
      members.setAttributes(set.memberID, { name: name.toWellFormed(), clientUrls }, { store });
      return false;
    }
    default: {
      const { enabled, ver } = decodeMessage(api.DowngradeInfoSetRequest, body);
      members.setDowngrade({ enabled, target: ver }, { store });
      return false;
    }
  }
}

/** etcd 3.5 logs the cluster's version, and a member's name and URLs, as puts of the v2 API. */
function applyV2Request(members: Members, { body, store }: ClusterRequest): boolean {
  const { method, path, value } = decodeMessage(V2Request, body);
  // quord has no v2 keys, so there is nothing to expire, read or delete.
  if (method === "SYNC" || method === "QGET" || method === "DELETE") return false;
  if (path === "/0/version") return setVersion(members, value, { store });
  const id = /^\/0\/members\/([0-9a-f]+)\/attributes$/.exec(path)?.[1];
  if (id === undefined) throw v2Keys(`the log writes the key ${path.replace(/^\/1/, "")}`);
  const { name = "", clientURLs = [] } = JSON.parse(value) as {
    name?: string;
    clientURLs?: string[];
  };
  members.setAttributes(BigInt(`0x${id}`), { name, clientUrls: clientURLs }, { store });
  return false;
}

function setVersion(members: Members, version: string, options: { store: boolean }): boolean {
  const refusal = refusalOfClusterVersion(version);
  if (refusal !== undefined) throw new Unsupported(`${refusal}: ${version}`);
  const isLower = (versionOf(version) ?? 0) < (versionOf(members.version) ?? 0);
  members.setVersion(version, options);
  return isLower;
}
