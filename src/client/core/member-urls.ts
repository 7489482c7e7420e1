import { type api, CODE } from "../../wire/proto/index.ts";
import { StatusError } from "./calls/connection.ts";
import { parseEndpoint } from "./channel/endpoint.ts";

/**
 * The client URLs of the voters in a list, and of the replicas that are in use: the one that has
 * sent the list, and those among `endpoints`. Other replicas may be far away, so they are left out.
 * The list does not tell a replica from a learner; `askPeers` does.
 */
export async function memberUrls(
  { header, members }: api.MemberListResponse,
  endpoints: readonly string[],
  askPeers: () => Promise<api.PeersResponse>,
): Promise<string[]> {
  const targets = new Set(endpoints.map((endpoint) => parseEndpoint(endpoint).target));
  const isUsed = ({ ID, clientURLs }: api.Member): boolean =>
    ID === header?.memberId || clientURLs.some((url) => targets.has(parseEndpoint(url).target));
  const usesLearner = members.some((member) => member.isLearner && isUsed(member));
  const peers = usesLearner ? await askPeers().catch(unlessUnimplemented) : undefined;
  const replicas = new Set(peers?.replicas.map(({ ID }) => ID));
  return members
    .filter((one) => (one.isLearner ? replicas.has(one.ID) && isUsed(one) : one.name !== ""))
    .flatMap(({ clientURLs }) => clientURLs);
}

/** etcd has neither the call nor replicas. */
function unlessUnimplemented(error: unknown): undefined {
  if (error instanceof StatusError && error.code === CODE.unimplemented) return undefined;
  throw error;
}
