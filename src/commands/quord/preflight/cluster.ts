import {
  CLUSTER_VERSION,
  isBelow,
  MIN_PEER_VERSION,
  type PeerVersions,
  shortVersion,
  versionOf,
} from "../../../state/cluster/index.ts";
import { fetchVersion } from "../../../consensus/peer/index.ts";
import {
  checkFounding,
  checkJoining,
  checkVersions,
  readNames,
  routeTo,
} from "../../../server/bootstrap/index.ts";
import type { Config } from "../../../server/config/index.ts";
import type { Inspection } from "../../../server/data-dir/index.ts";
import { signsItself } from "./certificates.ts";
import { type Finding, note, ok, SILENT, stop } from "./findings.ts";

interface Peer {
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly isLearner: boolean;
  readonly isSelf: boolean;
}

interface Answer {
  readonly peer: Peer;
  /** Undefined if the member did not answer. */
  readonly versions: PeerVersions | undefined;
  readonly finding: Finding;
}

/** Asks each member for its version, with this member's peer certificate. Throws FlagError. */
export async function checkCluster(
  config: Config,
  directory: Inspection | undefined,
): Promise<Finding[]> {
  // The listed processes may be empty, too, and then they do not tell their versions.
  if (directory === undefined && config.membersFile !== undefined)
    return [note("the members of the file were not asked")];
  const peers =
    directory?.members.map((member) =>
      Object.assign({ isSelf: member.id === directory.memberId }, member),
    ) ?? (await namedPeers(config));
  const isJoining = directory === undefined && config.initialClusterState === "existing";
  if (peers.length === 0 && (!isJoining || config.discoverySrv.domain !== "")) {
    return [note("no other member is known, so none was asked")];
  }
  const answers = await Promise.all(peers.map((peer) => ask(peer, config)));
  const others = answers.flatMap(({ peer, versions }) => (peer.isSelf ? [] : (versions ?? [])));
  checkVersions(others, config);
  const findings = answers.map(({ finding }) => finding);
  if (directory !== undefined) findings.push(...checkQuorum(answers));
  else if (isJoining && others.length === 0) {
    findings.push(stop("a new member can join only a cluster that answers"));
  }
  return [...findings, ...checkWayBack(others[0]?.cluster ?? directory?.version ?? "", config)];
}

/**
 * The other members, as `--initial-cluster` names them; none with `--discovery-srv`. Throws if a
 * start would refuse that list.
 */
async function namedPeers(config: Config): Promise<Peer[]> {
  if (config.discoverySrv.domain !== "") return [];
  const names = readNames(config.initialCluster);
  if (config.initialClusterState === "existing") checkJoining(config, names);
  else await checkFounding(config, names, SILENT);
  return [...names]
    .filter(([name]) => name !== config.name)
    .map(([name, peerUrls]) => ({ name, peerUrls, isLearner: false, isSelf: false }));
}

async function ask(peer: Peer, config: Config): Promise<Answer> {
  const peerTls = { ...config.peerTls, trustsAnybody: signsItself("peer", config) };
  const reply = await fetchVersion(routeTo(peer.peerUrls, { ...config, peerTls }));
  const url = peer.peerUrls.join();
  const member = `${peer.isLearner ? "learner" : "member"} ${peer.name || "without a name"} at ${url}`;
  if (reply.kind === "value") {
    return {
      peer,
      versions: { url, ...reply.value },
      finding: ok(`${member} runs ${reply.value.server}`),
    };
  }
  const reason = reply.kind === "unreached" ? reply.reason : reply.failure.message;
  // A member that is down may come back. A member that takes the connection and then ends it, or
  // whose certificate is refused, will do the same after the move.
  const isDown = /dial (tcp|unix)|timeout|deadline/i.test(reason);
  const finding = isDown
    ? note(`${member} does not answer: ${reason}`)
    : stop(`${member} runs, but quord cannot talk to it; check the peer certificates: ${reason}`);
  return { peer, versions: undefined, finding };
}

/**
 * Reports if the cluster loses its quorum when this member stops: with a note if all voters run,
 * and with a stop if some are down. Reports nothing if this member is not running, or is not needed
 * for the quorum.
 */
function checkQuorum(answers: readonly Answer[]): Finding[] {
  const voters = answers.filter(({ peer }) => !peer.isLearner);
  const running = voters.filter(({ versions }) => versions !== undefined);
  const isNeeded =
    running.some(({ peer }) => peer.isSelf) && running.length - 1 <= voters.length / 2;
  if (!isNeeded) return [];
  return running.length === voters.length
    ? [note("the cluster does not serve while this member restarts")]
    : [
        stop(
          `only ${running.length} of ${voters.length} voters answer: start the others before this one stops`,
        ),
      ];
}

function checkWayBack(version: string, { maxClusterVersion }: Config): Finding[] {
  if (versionOf(version) === undefined || !isBelow(version, CLUSTER_VERSION)) return [];
  const now = shortVersion(version);
  if (isBelow(version, MIN_PEER_VERSION)) {
    return [
      note(
        `etcd ${now} can neither run beside quord nor take over again: stop all members, and copy their directories`,
      ),
    ];
  }
  return maxClusterVersion === now
    ? [
        ok(
          `the cluster stays at version ${now}, so etcd ${now} can take over again, with the flags that it had`,
        ),
      ]
    : [note(`set --max-cluster-version=${now}, or etcd ${now} cannot take over again`)];
}
