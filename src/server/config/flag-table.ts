import { GATES } from "./features.ts";

/**
 * Every flag of etcd 3.7, and quord's own. The kinds are Go's types: error texts name them, and the
 * configuration file accepts the same range of values.
 */
export type Kind =
  | "string"
  | "bool"
  | "uint"
  | "uint64"
  | "uint32"
  | "int"
  | "int64"
  | "duration"
  /** URLs, separated by commas; some of these flags take `*`, which stands for all. */
  | "urls"
  | "urls or *"
  /** Texts, separated by commas. */
  | "strings"
  | "gates"
  | "choice"
  | "choices"
  /** A flag of older releases: accepts any value and does nothing. */
  | "ignored";

export interface Flag {
  readonly kind: Kind;
  readonly default: string;
  readonly help: string;
  readonly valid?: readonly string[];
  /** The flag has no effect, and a value other than its default gets a warning. */
  readonly isWarned?: true;
  /** etcd's warning when the flag is set. */
  readonly deprecated?: string;
}

const flag = (kind: Kind, value: string | number | boolean, help: string): Flag => ({
  kind,
  default: String(value),
  help,
});

const warned = (kind: Kind, value: string | number | boolean, help: string): Flag => ({
  ...flag(kind, value, help),
  isWarned: true,
});

const ignored = flag("ignored", "", "");

const ROTATION_DEFAULT =
  '{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}';

type Flags = Readonly<Record<string, Flag>>;

const MEMBER = {
  name: flag("string", "default", "name of this member; each member of a cluster needs its own"),
  "data-dir": flag("string", "", "directory for the data; NAME.etcd if none is given"),
  "wal-dir": flag("string", "", "directory for the log, if it is to be on another disk"),
  "config-file": flag(
    "string",
    "",
    "YAML or JSON file with all settings; other flags do not count",
  ),
  version: flag("bool", false, "print the version and end"),
} satisfies Flags;

const ADDRESSES = {
  "listen-client-urls": flag(
    "urls",
    "http://localhost:2379",
    "where to listen for clients: IP addresses or localhost",
  ),
  "advertise-client-urls": flag(
    "urls",
    "http://localhost:2379",
    "where clients reach this member; needed with --listen-client-urls",
  ),
  "listen-peer-urls": flag("urls", "http://localhost:2380", "where to listen for other members"),
  "initial-advertise-peer-urls": flag(
    "urls",
    "http://localhost:2380",
    "where other members reach this one",
  ),
  "listen-client-http-urls": flag(
    "urls",
    "",
    "where to serve HTTP; --listen-client-urls then serve only gRPC",
  ),
  "listen-metrics-urls": flag("urls", "", "where to serve /metrics and health checks, too"),
  "socket-reuse-port": flag("bool", false, "share the ports with other processes; only on Linux"),
} satisfies Flags;

const CLUSTER = {
  "initial-cluster": flag(
    "string",
    "",
    "members of a new cluster: NAME=PEER-URL,...; this one alone if none are given",
  ),
  "initial-cluster-state": {
    ...flag("choice", "new", "new to begin a cluster, existing to join one"),
    valid: ["new", "existing"],
  },
  "initial-cluster-token": flag(
    "string",
    "etcd-cluster",
    "any text that tells a new cluster from others with the same URLs",
  ),
  "members-file": flag(
    "string",
    "",
    "file with a line NAME=PEER_URL for each member, which the cluster follows (quord's own)",
  ),
  "expected-cluster-id": flag(
    "string",
    "",
    "with --members-file: belong only to this cluster, and never found one (quord's own)",
  ),
  "backup-destination": flag(
    "string",
    "",
    "with --members-file: found no cluster if this folder or s3:// URL has backups (quord's own)",
  ),
  "founding-host": flag(
    "string",
    "",
    "with --members-file: found a cluster only while this host name resolves (quord's own)",
  ),
  "strict-reconfig-check": flag(
    "bool",
    true,
    "refuse to add or remove members if the cluster could stop by it",
  ),
  "max-learners": flag("int", 1, "members without a vote that a cluster may have"),
  "max-cluster-version": flag(
    "string",
    "",
    "3.5, 3.6 or 3.7: hold the cluster at this version, so that etcd can take over (quord's own)",
  ),
  "discovery-srv": flag("string", "", "domain whose SRV records name the members of a new cluster"),
  "discovery-srv-name": flag("string", "", "NAME, for records called _etcd-server-NAME"),
  "discovery-endpoints": flag(
    "strings",
    "",
    "discovery cluster: another one, where members of a new cluster meet",
  ),
  "discovery-token": flag("string", "", "token of the new cluster in the discovery cluster"),
  "discovery-dial-timeout": flag(
    "duration",
    "2s",
    "how long signing in to the discovery cluster may take",
  ),
  "discovery-request-timeout": flag(
    "duration",
    "5s",
    "how long a request to the discovery cluster may take",
  ),
  "discovery-keepalive-time": flag(
    "duration",
    "2s",
    "silence after which to ping the discovery cluster; 10s at least",
  ),
  "discovery-keepalive-timeout": flag(
    "duration",
    "6s",
    "how long the answer to such a ping may take",
  ),
  "discovery-insecure-transport": flag(
    "bool",
    true,
    "connect to the discovery cluster without TLS",
  ),
  "discovery-insecure-skip-tls-verify": flag(
    "bool",
    false,
    "trust any certificate of the discovery cluster",
  ),
  "discovery-cert": flag(
    "string",
    "",
    "file with the certificate to show to the discovery cluster",
  ),
  "discovery-key": flag("string", "", "file with the private key for --discovery-cert"),
  "discovery-cacert": flag(
    "string",
    "",
    "file with the authorities that sign for the discovery cluster",
  ),
  "discovery-user": flag("string", "", "user in the discovery cluster: name:password, or a name"),
  "discovery-password": flag("string", "", "password, if --discovery-user is only a name"),
  "discovery-fallback": {
    ...flag("choice", "exit", "what to do if discovery fails; only exit is left"),
    valid: ["exit", "proxy"],
  },
} satisfies Flags;

const LIMITS = {
  "quota-backend-bytes": flag(
    "int64",
    0,
    "size of the database at which writes are refused; 0 is 2 GiB, -1 no limit",
  ),
  "auto-disarm-nospace": flag(
    "bool",
    false,
    "accept writes again when there is space (quord's own)",
  ),
  "max-request-bytes": flag("uint", 1_572_864, "size of the largest request"),
  "max-txn-ops": flag("uint", 128, "number of operations in the largest transaction"),
  "max-concurrent-streams": flag("uint32", 4_294_967_295, "calls at a time on one connection"),
  "memory-limit-bytes": flag(
    "uint64",
    0,
    "refuse requests when close to this much memory; 0 is the system's limit (quord's own)",
  ),
  "fair-shares": flag(
    "bool",
    false,
    "when space or memory runs short, refuse the user that holds the most first (quord's own)",
  ),
  "backend-cache-bytes": flag(
    "uint64",
    268_435_456,
    "memory for pages of the database that were read (quord's own)",
  ),
} satisfies Flags;

const STORAGE = {
  "auto-compaction-mode": flag(
    "string",
    "periodic",
    "how old values are forgotten: periodic (by time) or revision (by number)",
  ),
  "auto-compaction-retention": flag(
    "string",
    "0",
    "how much to keep: 8 or 8h for hours, or a number of revisions; 0 keeps all",
  ),
  "compact-on-low-space": flag(
    "bool",
    true,
    "near the quota, compact the oldest revisions early, and clear NOSPACE (quord's own)",
  ),
  "compaction-batch-limit": flag(
    "int",
    1000,
    "revisions that are removed in one step of a compaction",
  ),
  "compaction-sleep-interval": flag("duration", "10ms", "least time for a step of a compaction"),
  "backend-batch-interval": flag(
    "duration",
    "0s",
    "how often changes go from the log to the database; 0s is 100ms",
  ),
  "backend-batch-limit": flag("int", 0, "number of changes after which they go sooner; 0 is 10000"),
  "bootstrap-defrag-threshold-megabytes": flag(
    "uint",
    0,
    "defragment at startup if at least this much is free; 0 never does",
  ),
  "snapshot-count": flag(
    "uint64",
    10_000,
    "number of changes after which older parts of the log can be deleted",
  ),
  "snapshot-catchup-entries": flag(
    "uint64",
    5000,
    "number of older changes to keep for members that are behind",
  ),
  "max-snapshots": {
    ...flag("uint", 5, "snapshot files to keep; 0 keeps all"),
    deprecated: "--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8.",
  },
  "max-wals": flag("uint", 5, "log files to keep; 0 keeps all"),
} satisfies Flags;

const TIMES = {
  "heartbeat-interval": flag("uint", 100, "milliseconds between two signs of life of the leader"),
  "election-timeout": flag(
    "uint",
    1000,
    "milliseconds without a leader before an election; at least 5 heartbeats",
  ),
  "initial-election-tick-advance": flag("bool", true, "hold the first election sooner"),
  "pre-vote": flag("bool", true, "ask the others whether an election can be won before holding it"),
  "raft-read-timeout": flag("duration", "5s", "give up reading from a silent member; 5s at least"),
  "raft-write-timeout": flag("duration", "5s", "give up writing to a stuck member; 5s at least"),
  "grpc-keepalive-interval": flag("duration", "2h", "silence after which to ping a client"),
  "grpc-keepalive-timeout": flag("duration", "20s", "how long the client's answer may take"),
  "grpc-keepalive-min-time": flag("duration", "5s", "disconnect clients that ping more often"),
  "watch-progress-notify-interval": flag(
    "duration",
    "10m",
    "how often a watch without events hears the revision, if it asked for that",
  ),
} satisfies Flags;

const PEER_TLS = {
  certs: flag(
    "string",
    "",
    "folder from quordutl certs or cert-manager, for mutual TLS with members and clients (quord's own)",
  ),
  "peer-cert-file": flag("string", "", "file with the certificate of this member"),
  "peer-key-file": flag("string", "", "file with the private key for --peer-cert-file"),
  "peer-trusted-ca-file": flag("string", "", "file with the authorities that sign for members"),
  "peer-client-cert-auth": flag(
    "bool",
    false,
    "accept only members with a certificate from these authorities",
  ),
  "peer-client-cert-file": flag(
    "string",
    "",
    "file with another certificate, for connecting to members",
  ),
  "peer-client-key-file": flag(
    "string",
    "",
    "file with the private key for --peer-client-cert-file",
  ),
  "peer-cert-allowed-cn": flag(
    "strings",
    "",
    "common names; the certificate of a member must have one of them",
  ),
  "peer-cert-allowed-hostname": flag(
    "strings",
    "",
    "host names; the certificate of a member must have one of them",
  ),
  "peer-crl-file": flag("string", "", "file with revoked certificates, which members must not use"),
  "peer-skip-client-san-verification": flag(
    "bool",
    false,
    "let members connect from other addresses than their certificates name",
  ),
  "peer-auto-tls": flag(
    "bool",
    false,
    "make a certificate: connections are encrypted, but open to anybody",
  ),
  "self-signed-cert-validity": flag("uint", 1, "years for which such a certificate is valid"),
  "cipher-suites": flag("strings", "", "ciphers for TLS 1.2, by the names that Go gives them"),
  "tls-min-version": flag("string", "TLS1.2", "oldest version to accept: TLS1.2 or TLS1.3"),
  "tls-max-version": flag("string", "", "newest version to accept: TLS1.2 or TLS1.3"),
} satisfies Flags;

const HTTP = {
  "enable-grpc-gateway": flag("bool", true, "serve the JSON API under /v3/"),
  "enable-http-api": flag(
    "bool",
    true,
    "serve the plain HTTP API under /v1/; off with /v3/ unless it is set (quord's own)",
  ),
  cors: flag("urls or *", "", "sites whose pages may call the API from a browser; * is all"),
  "host-whitelist": flag(
    "strings",
    "",
    "the only hosts by which HTTP clients may call; * is all, even after DNS rebinding",
  ),
  "loopback-pages": flag("bool", false, "also serve web pages on loopback (quord's own)"),
  "enable-pprof": flag("bool", false, "serve profiles of this process under /debug/pprof/"),
} satisfies Flags;

const LOG = {
  "log-level": flag("string", "info", "debug, info, warn, error, panic or fatal"),
  "log-format": flag("string", "json", "json or console"),
  "log-outputs": flag(
    "strings",
    "default",
    "default, stderr, stdout, systemd/journal, or paths of files",
  ),
  "audit-log": flag(
    "string",
    "",
    "a file, a named pipe, stdout or stderr for audit lines; empty is the log (quord's own)",
  ),
  "enable-log-rotation": flag("bool", false, "begin a new log file when one is full"),
  "log-rotation-config-json": flag(
    "string",
    ROTATION_DEFAULT,
    "maxsize in megabytes, maxage in days, maxbackups in files; 0 keeps all",
  ),
  logger: flag("string", "zap", "zap: there is no other"),
  metrics: flag("string", "basic", "basic, or extensive: also the duration of calls"),
  "warning-apply-duration": flag("duration", "100ms", "log changes that take longer to apply"),
  "warning-unary-request-duration": flag("duration", "300ms", "log requests that take longer"),
} satisfies Flags;

const TRACES = {
  "enable-distributed-tracing": flag("bool", false, "send traces to an OpenTelemetry collector"),
  "distributed-tracing-address": flag(
    "string",
    "localhost:4317",
    "where the collector takes OTLP over gRPC",
  ),
  "distributed-tracing-service-name": flag("string", "etcd", "name of the cluster in traces"),
  "distributed-tracing-instance-id": flag("string", "", "name of this member in traces"),
  "distributed-tracing-sampling-rate": flag(
    "int",
    0,
    "calls of a million that are traced, beside those that their clients trace",
  ),
} satisfies Flags;

const CHECKS = {
  "verify-interval": flag(
    "duration",
    "24h",
    "how often all data files are read and checked; 0s never (quord's own)",
  ),
  "corrupt-check-time": flag("duration", "0s", "how often members compare all data; 0s never"),
  "compact-hash-check-time": flag(
    "duration",
    "1m",
    "how often members compare compacted data, with CompactHashCheck=true",
  ),
  "downgrade-check-time": flag("duration", "5s", "how often to see whether a downgrade is done"),
  "feature-gates": flag("gates", "", `NAME=true,... of: ${Object.keys(GATES).join(", ")}`),
  "accept-damage": flag(
    "string",
    "",
    "start on damaged data; takes the code that the error names (quord's own)",
  ),
  "force-new-cluster": flag(
    "bool",
    false,
    "begin a new cluster with the data of this member, which then is alone",
  ),
} satisfies Flags;

const CLIENT_SECURITY = {
  "cert-file": flag("string", "", "file with the certificate to show to clients"),
  "key-file": flag("string", "", "file with the private key for --cert-file"),
  "client-cert-file": flag("string", "", "only checked: quord does not call itself as etcd does"),
  "client-key-file": flag("string", "", "file with the private key for --client-cert-file"),
  "client-cert-auth": flag("bool", false, "accept only clients with a certificate"),
  "client-crl-file": flag(
    "string",
    "",
    "file with revoked certificates, which clients must not use",
  ),
  "client-cert-allowed-hostname": flag("strings", "", "host names that clients may have"),
  "client-cert-allowed-cn": flag("strings", "", "common names that clients may have (quord's own)"),
  "metrics-skip-client-san-verification": flag(
    "bool",
    false,
    "do not compare addresses with certificates on metrics URLs (quord's own)",
  ),
  "trusted-ca-file": flag("string", "", "file with the authorities that sign for clients"),
  "auto-tls": flag("bool", false, "make a certificate for clients"),
  "auth-token": flag(
    "string",
    "simple",
    "tokens of users: simple, or jwt,sign-method=RS256,priv-key=FILE,pub-key=FILE,ttl=5m",
  ),
  "auth-token-ttl": flag("uint", 300, "seconds after its last use at which a simple token ends"),
  "bcrypt-cost": flag("uint", 10, "work for a new password's hash, 4 to 31; each step doubles it"),
} satisfies Flags;

const WITHOUT_EFFECT = {
  "memory-mlock": warned("bool", false, "keep the database in memory"),
  "backend-bbolt-freelist-type": flag("string", "map", "array or map"),
  "socket-reuse-address": flag(
    "bool",
    false,
    "listen on a port that was just given up; quord always can",
  ),
  "v2-deprecation": {
    ...flag("choices", "write-only", "the default always applies"),
    valid: ["not-yet", "write-only", "write-only-skip-check", "write-only-drop-data", "gone"],
    deprecated:
      "--v2-deprecation is deprecated and scheduled for removal in v3.8. " +
      "The default value is enforced, ignoring user input.",
  },
  "unsafe-no-fsync": warned("bool", false, "do not wait for the disk; quord waits anyway"),
} satisfies Flags;

/** The flags by what they are for, under the headings of the help text. */
export const FLAG_GROUPS: Readonly<Record<string, Flags>> = {
  "This member": MEMBER,
  Addresses: ADDRESSES,
  "Beginning or joining a cluster": CLUSTER,
  Limits: LIMITS,
  "Old values, log and database": STORAGE,
  "Elections and connections": TIMES,
  "TLS between members": PEER_TLS,
  HTTP,
  "Logs and metrics": LOG,
  Traces: TRACES,
  "Checks, features and repair": CHECKS,
  "TLS for clients, and users": CLIENT_SECURITY,
  "Flags of etcd without effect": WITHOUT_EFFECT,
};

/** Flags of earlier releases, which are accepted and ignored. */
const FORMER = {
  "cluster-active-size": ignored,
  "cluster-remove-delay": ignored,
  "cluster-sync-interval": ignored,
  config: ignored,
  force: ignored,
  "max-result-buffer": ignored,
  "max-retry-attempts": ignored,
  "peer-heartbeat-interval": ignored,
  "peer-election-timeout": ignored,
  "retry-interval": ignored,
  snapshot: ignored,
  v: ignored,
  vv: ignored,
  "test.coverprofile": ignored,
  "test.outputdir": ignored,
} satisfies Flags;

export const FLAGS = {
  ...MEMBER,
  ...ADDRESSES,
  ...CLUSTER,
  ...LIMITS,
  ...STORAGE,
  ...TIMES,
  ...PEER_TLS,
  ...HTTP,
  ...LOG,
  ...TRACES,
  ...CHECKS,
  ...CLIENT_SECURITY,
  ...WITHOUT_EFFECT,
  ...FORMER,
} as const;

export type FlagName = keyof typeof FLAGS;

/**
 * The environment variable that sets a flag. `ETCD_CERTS` sets none, because scripts for etcd
 * export it for their own use.
 */
export const variableOf = (name: string): string =>
  name === "certs" ? "QUORD_CERTS" : `ETCD_${name.toUpperCase().replaceAll("-", "_")}`;

/** The flag of this name, if there is one. */
export function flagNamed(name: string): Flag | undefined {
  return Object.hasOwn(FLAGS, name) ? FLAGS[name as FlagName] : undefined;
}
