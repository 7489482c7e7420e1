import { quoteText, textToBytes } from "../../common/base/index.ts";
import {
  newCluster,
  hasDuplicateUrl,
  idToHex,
  type ClusterMember,
  memberToJson,
  type UrlsMap,
  urlsMapText,
} from "../../state/cluster/index.ts";
import { clusterId, memberId } from "../../state/member-ids/index.ts";
import type { BasicLogger } from "../../consensus/member/index.ts";
import type { RawNode } from "../../consensus/raft/index.ts";
import { type Config, startError } from "../config/index.ts";
import { checkFounding, checkJoining, readNames } from "./initial-cluster.ts";

/** The identity and the cluster of a member whose data directory is new. */
export interface Bootstrap {
  readonly ids: { readonly memberId: bigint; readonly clusterId: bigint };
  /** All members of the cluster, this one included. */
  readonly members: readonly ClusterMember[];
  /** True when these members begin the cluster; false when this member joins a running one. */
  readonly isFounder: boolean;
  /**
   * Whether a running member lists client URLs for this member's id. It does so if a member with
   * this id has served clients before.
   */
  readonly hasServed: boolean;
}

/**
 * Finds out which cluster a new member belongs to: it founds one by `--initial-cluster`, DNS or
 * discovery, or joins a running one. `begun` is called first. Throws FlagError with etcd's texts.
 */
export async function bootstrap(
  settings: Config,
  logger: BasicLogger,
  begun = (): void => {},
): Promise<Bootstrap> {
  begun();
  const config = await withInitialCluster(settings, logger);
  const names = readNames(config.initialCluster);
  if (config.initialClusterState === "existing") {
    checkJoining(config, names);
    const { join } = await import("./join.ts");
    return join(names, { config, logger });
  }
  await checkFounding(config, names, logger);
  const named = found(config, names);
  const founding =
    config.discovery.token === "" ? named : await discoverMembers(named, config, logger);
  if (founding.members.length === 1) return founding;
  const { askFounders } = await import("./join.ts");
  return { ...founding, ...(await askFounders(founding, config)) };
}

/**
 * Returns the settings with `initialCluster` read from DNS, or unchanged if `--discovery-srv` is
 * not set. Throws FlagError if the lookup fails or no record is this member's.
 */
async function withInitialCluster(config: Config, logger: BasicLogger): Promise<Config> {
  const { discoverySrv, name } = config;
  if (discoverySrv.domain === "") return config;
  const { discoverBySrv } = await import("./discovery-srv.ts");
  const initialCluster = await discoverBySrv({ config, logger }).catch((error: unknown) => {
    throw startError(`error setting up initial cluster: ${(error as Error).message}`);
  });
  if (!readNames(initialCluster).has(name)) {
    const problem = `cannot find local etcd member ${quoteText(name)} in SRV records`;
    throw startError(`error setting up initial cluster: ${problem}`);
  }
  return { ...config, initialCluster };
}

/** Founds the cluster with the members that register with the discovery service. */
async function discoverMembers(
  alone: Bootstrap,
  config: Config,
  logger: BasicLogger,
): Promise<Bootstrap> {
  const { discover } = await import("./discovery.ts");
  logger.info("Bootstrapping cluster using v3 discovery.");
  const initialCluster = await discover({
    discovery: config.discovery,
    memberId: idToHex(alone.ids.memberId),
    self: urlsMapText(readNames(config.initialCluster)),
    logger,
  });
  const names = readNames(initialCluster);
  if (hasDuplicateUrl(names)) {
    throw startError(`discovery cluster ${urlsMapText(names)} has duplicate url`);
  }
  return found(config, names);
}

/**
 * Founds the cluster that `--initial-cluster` names. Unlike `bootstrap`, it neither checks the
 * advertised URLs nor asks other members.
 */
export function foundByConfig(config: Config): Bootstrap {
  return found(config, readNames(config.initialCluster));
}

function found(config: Config, names: UrlsMap): Bootstrap {
  const founding = newCluster(names, config.initialClusterToken, { memberId, clusterId });
  if (typeof founding === "string") throw startError(founding);
  const { members, clusterId: cluster } = founding;
  const self = members.find(({ name }) => name === config.name)!;
  return {
    ids: { memberId: self.id, clusterId: cluster },
    members,
    isFounder: true,
    hasServed: false,
  };
}

/**
 * Writes the first entries of the log. They name the founders, and are the same on each founder.
 */
export function writeFounders(node: RawNode, { members }: Bootstrap): void {
  node.bootstrap(
    members.map((member) => ({
      id: member.id,
      context: textToBytes(memberToJson(member)),
    })),
  );
}
