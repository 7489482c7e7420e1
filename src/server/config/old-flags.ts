/**
 * The flags and values of etcd 3.2 to 3.6 that 3.7 no longer has. A renamed flag sets its
 * successor. A removed flag is accepted unless it asks for a service that quord lacks.
 */
import { parseBool } from "../../common/command-line/index.ts";
import { type GateName, parsePairs } from "./features.ts";
import { FLAGS, type FlagName, type Kind, variableOf } from "./flag-table.ts";

/** The meaning that a value of an old flag has today. */
type Meaning =
  | { readonly is: "flag"; readonly name: FlagName; readonly value: string }
  | { readonly is: "gate"; readonly name: GateName; readonly isOpen: boolean }
  | { readonly is: "needless"; readonly advice: string }
  | { readonly is: "refused"; readonly advice: string };

interface OldFlag {
  readonly kind: Kind;
  readonly meaning: (value: string) => Meaning;
}

const NEEDLESS: Meaning = { is: "needless", advice: "remove it" };

/** The value `unset` was the old flag's way to say nothing. */
const renamed = (name: FlagName, unset = ""): OldFlag => ({
  kind: FLAGS[name].kind,
  meaning: (value) => (value === "" || value === unset ? NEEDLESS : { is: "flag", name, value }),
});

const gate = (name: GateName): OldFlag => ({
  kind: "bool",
  meaning: (value) => ({ is: "gate", name, isOpen: parseBool(value) }),
});

const needless = (kind: Kind): OldFlag => ({ kind, meaning: () => NEEDLESS });

const removed = (kind: Kind, isHarmless: (value: string) => boolean, advice: string): OldFlag => ({
  kind,
  meaning: (value) => (isHarmless(value) ? NEEDLESS : { is: "refused", advice }),
});

const isEmpty = (value: string): boolean => value === "";

const NO_V2 = "quord has no v2 API; move its clients and keys to v3, then remove the setting";

const ONCE_EXPERIMENTAL: readonly FlagName[] = [
  "backend-bbolt-freelist-type",
  "bootstrap-defrag-threshold-megabytes",
  "compact-hash-check-time",
  "compaction-batch-limit",
  "compaction-sleep-interval",
  "corrupt-check-time",
  "distributed-tracing-address",
  "distributed-tracing-instance-id",
  "distributed-tracing-sampling-rate",
  "distributed-tracing-service-name",
  "downgrade-check-time",
  "enable-distributed-tracing",
  "memory-mlock",
  "peer-skip-client-san-verification",
  "snapshot-catchup-entries",
  "warning-apply-duration",
  "warning-unary-request-duration",
  "watch-progress-notify-interval",
];

export const OLD_FLAGS: ReadonlyMap<string, OldFlag> = new Map([
  ...ONCE_EXPERIMENTAL.map((name) => [`experimental-${name}`, renamed(name)] as const),
  ...Object.entries<OldFlag>({
    // The configuration file spelled this one differently.
    "experimental-snapshot-catch-up-entries": renamed("snapshot-catchup-entries"),
    "experimental-compact-hash-check-enabled": gate("CompactHashCheck"),
    "experimental-enable-lease-checkpoint": gate("LeaseCheckpoint"),
    "experimental-enable-lease-checkpoint-persist": gate("LeaseCheckpointPersist"),
    "experimental-initial-corrupt-check": gate("InitialCorruptCheck"),
    "experimental-stop-grpc-service-on-defrag": gate("StopGRPCServiceOnDefrag"),
    "experimental-txn-mode-write-with-shared-buffer": gate("TxnModeWriteWithSharedBuffer"),

    // A file of trusted authorities demands certificates by itself. --client-cert-auth would also
    // make each certificate's common name a user, which --ca-file never did.
    "ca-file": renamed("trusted-ca-file"),
    "peer-ca-file": renamed("peer-trusted-ca-file"),

    debug: {
      kind: "bool",
      meaning: (value) =>
        parseBool(value) ? { is: "flag", name: "log-level", value: "debug" } : NEEDLESS,
    },
    "log-output": renamed("log-outputs", "default"),
    "log-package-levels": {
      kind: "string",
      meaning: () => ({ is: "needless", advice: "the whole log has one level, use --log-level" }),
    },

    "enable-v2": removed("bool", (value) => !parseBool(value), NO_V2),
    "experimental-enable-v2v3": removed("string", isEmpty, NO_V2),
    // Only the founding of a cluster used the URL, and `checkFounding` refuses that.
    discovery: needless("string"),
    "discovery-proxy": needless("string"),
    proxy: removed(
      "string",
      (value) => value === "" || value === "off",
      'the v2 proxy is gone; use "quord gateway start" or "quord grpc-proxy start"',
    ),
    "proxy-dial-timeout": needless("uint"),
    "proxy-failure-wait": needless("uint"),
    "proxy-read-timeout": needless("uint"),
    "proxy-refresh-interval": needless("uint"),
    "proxy-write-timeout": needless("uint"),
    // Let etcd 3.4 run in a cluster of version 3.5.
    "next-cluster-version-compatible": needless("bool"),
  }),
]);

/** Former defaults of flags that still exist. Today's default takes their place. */
const OLD_DEFAULTS: ReadonlyMap<string, string> = new Map<FlagName, string>([
  ["auto-compaction-mode", ""],
  ["discovery-fallback", "proxy"],
  ["logger", "capnslog"],
  ["v2-deprecation", "not-yet"],
]);

export interface Translation {
  readonly values: Map<FlagName, string>;
  /** One sentence for each old setting that works. */
  readonly warnings: string[];
  /** One sentence for each old setting with which the member must not start. */
  readonly problems: string[];
  /** Whether `--discovery` has a URL. */
  readonly hasV2Discovery: boolean;
}

type Origin = "line" | "variable" | "file";

/**
 * Turns old and current flags, whose values fit their kinds, into current flags. An old variable or
 * key yields to a successor with another value, because etcd 3.7 starts with such leftovers.
 */
export function translate(
  given: ReadonlyMap<string, string>,
  originOf: (name: string) => Origin,
): Translation {
  const hasV2Discovery = Boolean(given.get("discovery"));
  const result: Translation = { values: new Map(), warnings: [], problems: [], hasV2Discovery };
  const old = new Map<string, Meaning>();
  for (const [name, value] of given) {
    const meaning =
      OLD_DEFAULTS.get(name) === value ? NEEDLESS : OLD_FLAGS.get(name)?.meaning(value);
    if (meaning === undefined) result.values.set(name as FlagName, value);
    else old.set(name, meaning);
  }
  for (const [name, meaning] of old) {
    const isVariable = originOf(name) === "variable";
    const setting = `${isVariable ? variableOf(name) : `--${name}`}=${given.get(name)}`;
    if (meaning.is === "needless") {
      result.warnings.push(`${setting} has no effect any more; ${meaning.advice}`);
    } else if (meaning.is === "refused") {
      result.problems.push(`${setting} is not supported: ${meaning.advice}`);
    } else {
      const { flag, value, conflict } = setSuccessor(result.values, meaning);
      const successor = `--${flag}=${value}${isVariable ? ` (${variableOf(flag)})` : ""}`;
      if (conflict === undefined) {
        result.warnings.push(`${setting} is deprecated; use ${successor}`);
      } else if (originOf(name) === "line") {
        result.problems.push(`${setting} contradicts --${flag}: ${conflict}`);
      } else {
        result.warnings.push(`${setting} contradicts --${flag} and is ignored: ${conflict}`);
      }
    }
  }
  return result;
}

/** `conflict` is the advice for a successor that has another value already, and keeps it. */
function setSuccessor(
  values: Map<FlagName, string>,
  meaning: Extract<Meaning, { is: "flag" | "gate" }>,
): { flag: FlagName; value: string; conflict: string | undefined } {
  if (meaning.is === "gate") {
    const [flag, value] = ["feature-gates", `${meaning.name}=${meaning.isOpen}`] as const;
    const before = values.get(flag) ?? "";
    const differs = parsePairs(before).get(meaning.name) === !meaning.isOpen;
    if (!differs) values.set(flag, `${before},${value}`);
    return { flag, value, conflict: differs ? `set ${meaning.name} there alone` : undefined };
  }
  const { name: flag, value } = meaning;
  // In etcd 3.4, --debug overrides --log-level.
  const differs = flag !== "log-level" && (values.get(flag) || value) !== value;
  if (!differs) values.set(flag, value);
  const advice = flag.endsWith("ca-file") ? "join both files, and set" : "set";
  return { flag, value, conflict: differs ? `${advice} --${flag} alone` : undefined };
}
