import { availableParallelism } from "node:os";
import { join } from "node:path";
import { formatDuration } from "../../common/base/index.ts";
import { QUORD_COMMIT, QUORD_VERSION } from "../../common/command-line/index.ts";
import { system } from "../../common/system/index.ts";
import type { TlsSettings } from "../../wire/tls/index.ts";
import { idToHex, SERVER_VERSION, shortVersion } from "../../state/cluster/index.ts";
import type { Member } from "../../consensus/member/index.ts";
import type { Config, Discovery } from "../config/index.ts";

const QUOTA_BYTES_DEFAULT = 2 ** 31;

/** The settings in the log line of a start, under etcd's names. */
export function startFields(config: Config, { isInitialized }: { isInitialized: boolean }): object {
  const retention = formatDuration(
    config.autoCompactionMode === "periodic"
      ? config.autoCompactionRetention
      : config.autoCompactionRetention / 1e6,
  );
  return {
    "etcd-version": SERVER_VERSION,
    "git-sha": QUORD_COMMIT,
    "quord-version": QUORD_VERSION,
    "go-version": "none",
    "node-version": process.versions.node,
    "go-os": system.name,
    "go-arch": process.arch === "x64" ? "amd64" : process.arch,
    "max-cpu-set": availableParallelism(),
    "max-cpu-available": availableParallelism(),
    "member-initialized": isInitialized,
    name: config.name,
    "data-dir": config.dataDir,
    "wal-dir": config.walDir,
    "wal-dir-dedicated": config.walDir,
    "member-dir": join(config.dataDir, "member"),
    "force-new-cluster": config.forceNewCluster,
    "heartbeat-interval": formatDuration(config.tickMs),
    "election-timeout": formatDuration(config.electionMs - (config.electionMs % config.tickMs)),
    "initial-election-tick-advance": config.electionTickAdvance,
    "snapshot-count": config.snapshotEntries,
    "max-wals": config.walsMax,
    "max-snapshots": config.snapshotsMax,
    "snapshot-catchup-entries": config.snapshotCatchUpEntries,
    ...urlFields(config),
    "local-address": config.localAddress ?? "",
    cors: config.cors,
    "host-whitelist": config.hostWhitelist,
    "initial-cluster": isInitialized ? "" : config.initialCluster.split(",").toSorted().join(","),
    "initial-cluster-state": config.initialClusterState,
    "initial-cluster-token": isInitialized ? "" : config.initialClusterToken,
    "quota-backend-bytes": config.quotaBytes || QUOTA_BYTES_DEFAULT,
    "max-request-bytes": config.requestBytesMax,
    "max-concurrent-streams": config.concurrentStreamsMax,
    "pre-vote": config.preVote,
    "feature-gates": gatesText(config),
    "initial-corrupt-check": config.features.initialCorruptCheck,
    "corrupt-check-time-interval": formatDuration(config.corruptCheckMs),
    "compact-check-time-interval": formatDuration(config.compactHashCheckMs),
    "auto-compaction-mode": config.autoCompactionMode,
    "auto-compaction-retention": retention,
    "auto-compaction-interval": retention,
    ...discoveryFields(config.discovery),
    "downgrade-check-interval": formatDuration(config.downgradeCheckMs),
    "max-learners": config.learnersMax,
    "v2-deprecation": "write-only",
  };
}

function discoveryFields(discovery: Discovery): object {
  const { secure } = discovery;
  return {
    "discovery-token": discovery.token,
    "discovery-endpoints": discovery.endpoints.join(","),
    "discovery-dial-timeout": formatDuration(discovery.dialTimeoutMs),
    "discovery-request-timeout": formatDuration(discovery.requestTimeoutMs),
    "discovery-keepalive-time": formatDuration(discovery.keepAliveMs),
    "discovery-keepalive-timeout": formatDuration(discovery.keepAliveTimeoutMs),
    "discovery-insecure-transport": secure.isPlain,
    "discovery-insecure-skip-tls-verify": secure.unverified,
    "discovery-cert": secure.certFile,
    "discovery-key": secure.keyFile,
    "discovery-cacert": secure.caFile,
    // A password may follow the name.
    "discovery-user": discovery.user.split(":")[0],
  };
}

/** The URLs on which a member listens, and those that it advertises. */
export function urlFields(config: Config): object {
  return {
    "initial-advertise-peer-urls": config.advertisePeerUrls,
    "listen-peer-urls": config.listenPeerUrls,
    "advertise-client-urls": config.advertiseClientUrls,
    "listen-client-urls": config.listenClientUrls,
    "listen-metrics-urls": config.listenMetricsUrls,
  };
}

/** Name, directory and URLs, for the log lines of a stop. */
export function nameFields(config: Config): object {
  return {
    name: config.name,
    "data-dir": config.dataDir,
    "advertise-peer-urls": config.advertisePeerUrls,
    "advertise-client-urls": config.advertiseClientUrls,
  };
}

/** The member and the versions of server and cluster. */
export function versionFields({ ids, state }: Pick<Member, "ids" | "state">): object {
  const { version } = state.members;
  return {
    "local-member-id": idToHex(ids.memberId),
    "local-server-version": SERVER_VERSION,
    ...(version !== "" && { "cluster-id": idToHex(ids.clusterId) }),
    "cluster-version": version === "" ? "to_be_decided" : shortVersion(version),
  };
}

function gatesText({ givenGates }: Config): string {
  return [...givenGates]
    .map(([name, isOpen]) => `${name}=${isOpen}`)
    .toSorted()
    .join(",");
}

/** The settings of TLS with clients or with peers. */
export function tlsFields(tls: TlsSettings): object {
  return {
    "tls-info":
      `cert = ${tls.certFile}, key = ${tls.keyFile}, client-cert=${tls.clientCertFile}, ` +
      `client-key=${tls.clientKeyFile}, trusted-ca = ${tls.trustedCaFile}, ` +
      `client-cert-auth = ${tls.clientCertAuth}, crl-file = ${tls.crlFile}`,
    "cipher-suites": tls.cipherSuites,
  };
}
