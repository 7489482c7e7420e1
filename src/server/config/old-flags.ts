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

/** `unset` is the value of the old flag that meant "not set". */
const renamed = (name: FlagName, unset = ""): OldFlag => ({
  kind: FLAGS[name].kind,
  meaning: (value) => (value === "" || value === unset ? NEEDLESS : { is: "flag", name, value }),
});

const gate = (name: GateName): OldFlag => ({
  kind: "bool",
  meaning: (value) => ({ is: "gate", name, isOpen: parseBool(value) }),
});

const needless = (kind: Kind, advice = "remove it"): OldFlag => ({
  kind,
  meaning: () => ({ is: "needless", advice }),
});

const removed = (kind: Kind, isHarmless: (value: string) => boolean, advice: string): OldFlag => ({
  kind,
  meaning: (value) => (isHarmless(value) ? NEEDLESS : { is: "refused", advice }),
});

const isEmpty = (value: string): boolean => value === "";

const NO_V2 = "quord has no v2 API; move its clients and keys to v3, then remove the setting";

const KEEP = "keep it while you may move back to etcd 3.5, and only after that ";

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
    "log-package-levels": needless("string", "the whole log has one level, use --log-level"),

    "enable-v2": removed("bool", (value) => !parseBool(value), NO_V2),
    "experimental-enable-v2v3": removed("string", isEmpty, NO_V2),
    // The URL was used only to found a cluster. `checkFounding` refuses to found one if this flag
    // is given.
    discovery: needless(
      "string",
      "remove it; --initial-cluster names the members of a new cluster",
    ),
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
    // This flag allowed etcd 3.4 to run in a cluster of version 3.5.
    "next-cluster-version-compatible": needless("bool"),
  }),
]);

/**
 * Former defaults of flags that still exist. A flag that is set to such a value counts as not set,
 * with a warning, so today's default applies.
 */
const OLD_DEFAULTS: ReadonlyMap<string, string> = new Map<FlagName, string>([
  ["auto-compaction-mode", ""],
  ["discovery-fallback", "proxy"],
  ["logger", "capnslog"],
  ["v2-deprecation", "not-yet"],
]);

/**
 * An old variable or configuration key that sets the flag which has replaced it. etcd 3.7 ignores
 * it, and so starts whatever its value is.
 */
export interface Leftover {
  /** The name of the old flag. */
  readonly name: string;
  /** The setting as the operator wrote it. */
  readonly setting: string;
  readonly successor: FlagName;
}

export interface Translation {
  readonly values: Map<FlagName, string>;
  /** One sentence for each old setting with which the member starts. */
  readonly warnings: string[];
  /** One sentence for each old flag with which the member must not start. */
  readonly problems: string[];
  readonly leftovers: Leftover[];
  /** Whether the command line gives `--discovery` a URL. */
  readonly hasV2Discovery: boolean;
}

/** The settings as they were given, by the names of current and old flags. */
export interface Given {
  /** Each value fits the kind of its flag. */
  readonly values: ReadonlyMap<string, string>;
  readonly originOf: (name: string) => "line" | "variable" | "file";
}

/**
 * Translates old and current flags into current flags. Only the command line can yield `problems`:
 * etcd 3.7 ignores old variables and keys, so one that cannot be obeyed gets only a warning.
 */
export function translate({ values: given, originOf }: Given): Translation {
  const hasV2Discovery = Boolean(given.get("discovery")) && originOf("discovery") === "line";
  const values = new Map<FlagName, string>();
  const result: Translation = { values, warnings: [], problems: [], leftovers: [], hasV2Discovery };
  const old = new Map<string, Meaning>();
  for (const [name, value] of given) {
    const meaning =
      OLD_DEFAULTS.get(name) === value ? NEEDLESS : OLD_FLAGS.get(name)?.meaning(value);
    if (meaning === undefined) values.set(name as FlagName, value);
    else old.set(name, meaning);
  }
  // Without a hold, the cluster still has version 3.5 while one member runs that etcd.
  const mayReturnTo35 = (values.get("max-cluster-version") || "3.5") === "3.5";
  for (const [name, meaning] of old) {
    const [isOnCommandLine, isVariable] = [
      originOf(name) === "line",
      originOf(name) === "variable",
    ];
    const setting = `${isVariable ? variableOf(name) : `--${name}`}=${given.get(name)}`;
    const refuse = (what: string, advice: string): void => {
      if (isOnCommandLine) result.problems.push(`${setting} ${what}: ${advice}`);
      else result.warnings.push(`${setting} ${what} and is ignored: ${advice}`);
    };
    if (meaning.is === "needless") {
      result.warnings.push(`${setting} has no effect any more; ${meaning.advice}`);
    } else if (meaning.is === "refused") {
      refuse("is not supported", meaning.advice);
    } else {
      const { flag, value, conflict } = setSuccessor(values, meaning);
      const wait = mayReturnTo35 && isNeededBy35(name, flag) ? KEEP : "";
      if (conflict !== undefined) {
        refuse(
          `contradicts --${flag}`,
          wait ? `use the old setting alone; ${wait}${conflict}` : conflict,
        );
        continue;
      }
      const variable = isVariable ? ` (${variableOf(flag)})` : "";
      result.warnings.push(`${setting} is deprecated; ${wait}use --${flag}=${value}${variable}`);
      if (!isOnCommandLine) result.leftovers.push({ name, setting, successor: flag });
    }
  }
  return result;
}

/** Whether etcd 3.5 knows an old flag, but not its successor. etcd 3.6 knows all successors. */
function isNeededBy35(old: string, successor: FlagName): boolean {
  // etcd 3.5 has only the new name of the first of these, and neither name of the second.
  const others: FlagName[] = ["backend-bbolt-freelist-type", "warning-unary-request-duration"];
  return old.startsWith("experimental-") && !others.includes(successor);
}

/**
 * Sets the flag that has replaced an old one. If that flag already has another value, it keeps it,
 * and `conflict` is the advice for the operator.
 */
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
