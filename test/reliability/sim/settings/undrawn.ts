import type { Config } from "../../../../src/server/config/config.ts";
import type { GateName } from "../../../../src/server/config/features.ts";

/** A member gets its options only through `Config`, whose gates count one by one. */
export type Option = keyof Config | GateName;

/** The options that are the same in all seeds of `sim`, by their reasons. */
export const UNDRAWN: Readonly<Record<string, readonly Option[]>> = {
  // These reach consensus, leases or storage.
  "Faults and bounds are measured in them. Seeds vary the speed of clocks, disks and links.": [
    "tickMs",
    "electionMs",
  ],
  "They only name folders, and the simulated disk already syncs each folder on its own.": [
    "dataDir",
    "walDir",
  ],
  "They give up the guarantees that the simulation checks.": ["forceNewCluster", "acceptedDamage"],
  "Its slices wait for the real event loop. Running members defragment in the same way.": [
    "bootstrapDefragThresholdMb",
  ],
  "They refuse a request for its size, before it is proposed.": ["txnOpsMax", "requestBytesMax"],
  "The simulation gives each member a gauge of memory, and draws what follows from the limit.": [
    "memoryLimitBytes",
  ],
  "The seeds of `../listed` run its loops, and give them their options directly.": ["membersFile"],
  "They find the first members, which the simulation tells to a member that joins.": [
    "initialClusterToken",
    "initialClusterState",
    "discovery",
    "hasV2Discovery",
    "discoverySrv",
  ],
  "Hashes of passwords and tokens are simulated, and no run outlasts a token.": ["auth"],

  // These do not.
  "They set up sockets, TLS and HTTP, which the simulated network replaces.": [
    "listenClientUrls",
    "listenClientHttpUrls",
    "listenPeerUrls",
    "listenMetricsUrls",
    "advertiseClientUrls",
    "sockets",
    "localAddress",
    "SetMemberLocalAddr",
    "certs",
    "peerTls",
    "clientTls",
    "autoTls",
    "peerTimes",
    "concurrentStreamsMax",
    "keepAlive",
    "hasGateway",
    "hasHttpApi",
    "cors",
    "hostWhitelist",
    "hasLoopbackPages",
  ],
  "They only change what is logged or reported.": [
    "warningApplyMs",
    "warningUnaryMs",
    "hasPprof",
    "metrics",
    "auditLog",
    "tracing",
    "StopGRPCServiceOnDefrag",
  ],
  "It is accepted as in etcd, and has no effect.": ["TxnModeWriteWithSharedBuffer"],
};
