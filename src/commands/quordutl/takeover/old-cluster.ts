/**
 * Asks the members of the old cluster, at their peer URLs, whether they could still serve, and
 * whether one of them has later writes.
 */
import { quoteText, systemErrorText } from "../../../common/base/index.ts";
import {
  EXIT,
  Exit,
  type FlagValues,
  offering,
  inputFlag,
} from "../../../common/command-line/index.ts";
import { dial, parseAddress } from "../../../wire/sockets/index.ts";
import { type ClusterMember, membersFromJson } from "../../../state/cluster/index.ts";
import { isMajority } from "../../../state/member-list/index.ts";
import { fetchMembers } from "../../../consensus/peer/index.ts";
import { routeTo } from "../../../server/bootstrap/index.ts";
import { type Config, makeConfig, parseFlags, withCerts } from "../../../server/config/index.ts";
import { askPeer } from "../../../server/members-file/index.ts";
import type { Utl } from "../utl.ts";
import { laterWritesAt, progressAt, type Progress } from "./later-writes.ts";
import type { OldState } from "./old-state.ts";

/** These flags have the names and the meanings of the member's. */
export const PEER_TLS_FLAGS = {
  certs: offering("directories", inputFlag("the folder with the member's certificate")),
  "peer-cert-file": inputFlag("the certificate to show to the old members"),
  "peer-key-file": inputFlag("the key of that certificate"),
  "peer-trusted-ca-file": inputFlag(
    "the authority of the old members' certificates",
    "put all authorities into one file",
  ),
};

export type PeerTlsFlags = FlagValues<typeof PEER_TLS_FLAGS>;

/** Enough for a lost packet and for a second name server, which is asked after 5 s. */
const DIAL_MS = 10_000;
/** A dry run by URL has no `--force`, and Helm's flag of that name replaces objects. */
const SKIP_DRY_RUN = "skip this comparison (with the Helm chart: helm upgrade --no-hooks)";

interface OldCluster extends Progress, Pick<OldState, "self" | "memberLists"> {
  /** Set for a dry run on a member that is still to be stopped. */
  readonly isRunning?: true;
}

/** What is at a peer URL. */
interface Finding {
  /** "unknown" has taken the connection, so it counts as running. */
  readonly state: "running" | "unknown" | "gone";
  readonly text: string;
  /** Set if nothing has taken the connection. */
  readonly isUnreached?: true;
  /** Set if a running member has later writes than the stopped one, or does not say so. */
  readonly lead?: "later" | "unknown";
  /** The list of a running member. */
  readonly members?: readonly ClusterMember[];
}

type Findings = ReadonlyMap<string, Finding>;

/**
 * Prints what it finds at each URL. Throws `Exit` if the old cluster may have a quorum, now or as
 * soon as this member starts, or if a member that is reached may have later writes. Throws
 * FlagError if `--certs` lacks the member's certificate.
 */
export async function checkOldCluster(utl: Utl, old: OldCluster, tls: PeerTlsFlags): Promise<void> {
  const config = configOf(old.self, tls);
  const findings = new Map<string, Finding>();
  const askNewUrls = async (): Promise<void> => {
    const urls = new Set(
      listsOf(old, findings)
        .flat()
        .flatMap(({ peerUrls }) => peerUrls),
    );
    const unasked = [...urls].filter((url) => !findings.has(url));
    await Promise.all(unasked.map(async (url) => findings.set(url, await ask(url, old, config))));
  };
  await askNewUrls();
  // Those that answer may know of members that have joined since this one was cut off.
  await askNewUrls();
  for (const url of [...findings.keys()].toSorted()) {
    if (!old.self.peerUrls.includes(url)) utl.err(`${quoteText(url)} ${findings.get(url)!.text}\n`);
  }
  const refusal = refusalOf(old, findings) ?? lossOf(old, findings);
  if (refusal !== undefined) throw new Exit(EXIT.error, refusal);
  if (!old.isRunning && [...findings.values()].some(({ state }) => state !== "gone"))
    utl.err("Warning: an old member still runs; stop it\n");
}

/**
 * `checkOldCluster` for the member that runs at the peer URL `url`, whose files cannot be read.
 * Resolves with its name. Also throws `Exit` if that member does not say how far its log goes.
 */
export async function checkRunningMember(
  utl: Utl,
  url: string,
  tls: PeerTlsFlags,
): Promise<string> {
  const config = configOf({ name: "", peerUrls: [url] }, tls);
  const old = await runningAt(url, config).catch((error: Error) => {
    const what = `${quoteText(url)} cannot be compared with the other members`;
    const advice = `If it is stopped, or a network policy hides it, ${SKIP_DRY_RUN}`;
    throw new Exit(EXIT.error, `${what}: ${quoteText(error.message)}. ${advice}`);
  });
  await checkOldCluster(utl, old, tls);
  return old.self.name;
}

async function runningAt(url: string, config: Config): Promise<OldCluster> {
  const data = await dataAt(url, config);
  if (data === undefined) throw new Error("it has no usable data");
  const { clusterId, members } = data;
  const self = members.find(({ peerUrls }) => peerUrls.includes(url));
  if (self === undefined) throw new Error("its cluster has no member with this peer URL");
  const progress = await progressAt(routeTo([url], config), clusterId);
  return { ...progress, self, memberLists: [members], isRunning: true };
}

function listsOf({ memberLists }: OldCluster, findings: Findings): OldCluster["memberLists"] {
  return [...memberLists, ...[...findings.values()].map(({ members = [] }) => members)];
}

/** How the user goes on despite a refusal. */
function overrideOf({ isRunning }: OldCluster): string {
  return isRunning ? SKIP_DRY_RUN : "use --force";
}

function refusalOf(old: OldCluster, findings: Findings): string | undefined {
  type Test = (member: ClusterMember) => boolean;
  const isSelf: Test = ({ id }) => id === old.self.id;
  const runs: Test = ({ peerUrls }) =>
    peerUrls.some((url) => findings.get(url)?.state === "running");
  const mayRun: Test = ({ peerUrls }) =>
    peerUrls.some((url) => findings.get(url)?.state !== "gone");
  const hasQuorum = (counts: Test): boolean =>
    listsOf(old, findings)
      .map((members) => members.filter(({ isLearner }) => !isLearner))
      .some((voters) => !voters.every(isSelf) && isMajority(voters, counts));
  if (hasQuorum(runs))
    return `the old cluster still has a quorum. Stop its members, or ${overrideOf(old)} if no client can reach them`;
  // A member that stands by has its ports open, but does not lock its files.
  if (!old.isRunning && !old.self.peerUrls.every((url) => findings.get(url)?.isUnreached))
    return "this member still answers at its URL. Stop it first, or use --force if that is another process";
  if (hasQuorum((member) => isSelf(member) || runs(member)))
    return "the old cluster has a quorum with this member. Start it again, and nothing is lost";
  if (!hasQuorum((member) => isSelf(member) || mayRun(member))) return undefined;
  return (
    "the old cluster may still have a quorum. With TLS, give the member's --certs or its " +
    `--peer-* flags. If you know that the old members are gone, ${overrideOf(old)}`
  );
}

/** The refusal for writes that a takeover on another member would keep. */
function lossOf(old: OldCluster, findings: Findings): string | undefined {
  const all = [...findings.values()];
  if (all.some(({ lead }) => lead === "later")) {
    return (
      "another member has later writes, which this takeover would lose. Take over on the member " +
      `with the latest log instead, or ${overrideOf(old)} to give those writes up`
    );
  }
  if (!all.some(({ state, lead }) => state === "unknown" || lead === "unknown")) return undefined;
  return (
    "another member may have later writes. With TLS, give the member's --certs or its --peer-* " +
    `flags. Otherwise stop that member, and compare the two with --dry-run; or ${overrideOf(old)}`
  );
}

function configOf(
  { name, peerUrls }: Pick<ClusterMember, "name" | "peerUrls">,
  flags: PeerTlsFlags,
): Config {
  const defaults = makeConfig(parseFlags([], {}));
  const peerTls = {
    ...defaults.peerTls,
    certFile: flags["peer-cert-file"],
    keyFile: flags["peer-key-file"],
    trustedCaFile: flags["peer-trusted-ca-file"],
  };
  return withCerts({ ...defaults, name, peerTls, certs: flags.certs, advertisePeerUrls: peerUrls });
}

async function ask(url: string, old: OldCluster, config: Config): Promise<Finding> {
  try {
    // A connection without TLS tells an absent member from one that refuses the handshake.
    (await dial(parseAddress(url), { timeoutMs: DIAL_MS })).destroy();
  } catch (error) {
    const reason = quoteText(systemErrorText(error as Error));
    return { state: "gone", text: `is not reached: ${reason}`, isUnreached: true };
  }
  try {
    const data = await dataAt(url, config);
    if (data?.clusterId !== old.clusterId)
      return { state: "gone", text: "runs, but has no usable data of the old cluster" };
    return { state: "running", members: data.members, ...(await compare(url, old, config)) };
  } catch (error) {
    const reason = quoteText((error as Error).message);
    return { state: "unknown", text: `takes connections, but does not say who it is: ${reason}` };
  }
}

async function compare(
  url: string,
  old: OldCluster,
  config: Config,
): Promise<Pick<Finding, "text" | "lead">> {
  const runs = "runs with the old cluster's data";
  try {
    const later = await laterWritesAt(routeTo([url], config), old);
    return later === undefined ? { text: runs } : { text: `${runs}: ${later}`, lead: "later" };
  } catch (error) {
    const reason = quoteText((error as Error).message);
    return { text: `${runs}, but does not say how far it goes: ${reason}`, lead: "unknown" };
  }
}

/** Undefined for a process that is empty, removed or damaged. Throws if there is no valid answer. */
async function dataAt(
  url: string,
  config: Config,
): Promise<{ readonly clusterId: bigint; readonly members: readonly ClusterMember[] } | undefined> {
  const report = await askPeer(config)(url);
  if (report.state !== "silent") return "members" in report ? report : undefined;
  // etcd, and quord without a members file, give no report.
  const reply = await fetchMembers(routeTo([url], config));
  if (reply.kind !== "value")
    throw new Error(reply.kind === "unreached" ? reply.reason : reply.failure.message);
  return { clusterId: reply.value.clusterId, members: membersFromJson(reply.value.json) };
}
