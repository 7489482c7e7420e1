import type { ErrorName } from "../../wire/proto/index.ts";

/**
 * The version that quord reports in its API, to peers, in tools and metrics. Clients choose
 * features by it, so this is the etcd release whose behaviour quord has.
 */
export const SERVER_VERSION = "3.7.3";

/** Cluster and storage version when all members run `SERVER_VERSION`. */
export const CLUSTER_VERSION = "3.7.0";

/** The version of a new cluster until its leader has heard the versions of all members. */
export const MIN_CLUSTER_VERSION = "3.0.0";

/**
 * The oldest etcd that may be in a cluster with quord. Older members panic when they apply an entry
 * of quord, and again at each restart.
 */
export const MIN_PEER_VERSION = "3.5.0";

/**
 * Page files store their version from `FIRST_STORED` on. A file that stores none counts as
 * `UNNAMED_STORAGE_VERSION`.
 */
const FIRST_STORED = "3.6.0";
export const UNNAMED_STORAGE_VERSION = "3.5.0";

/** `major.minor` as a number that can be compared; undefined when the text is not a version. */
export function versionOf(text: string): number | undefined {
  const match = /^(\d+)\.(\d+)\.\d+/.exec(text);
  if (match === null) return undefined;
  return Number(match[1]) * 1000 + Number(match[2]);
}

/** Compares major and minor versions. A text that is not a version is below all versions. */
export function isBelow(version: string, bound: string): boolean {
  return (versionOf(version) ?? 0) < (versionOf(bound) ?? 0);
}

/** `3.7` for `3.7.0`: for texts that people read. */
export function shortVersion(text: string): string {
  return text.split(".", 2).join(".");
}

/** The reverse of `versionOf`: `3.7.0`. */
export function textOf(version: number): string {
  return `${Math.floor(version / 1000)}.${version % 1000}.0`;
}

/**
 * The minor versions above `from`, up to and including `to`. The list is empty if `to` is not
 * higher, or if either text is not a version.
 */
export function stepsUp(from: string, to: string): string[] {
  const [low, high] = [versionOf(from), versionOf(to)];
  if (low === undefined || high === undefined) return [];
  return Array.from({ length: Math.max(0, high - low) }, (_, i) => textOf(low + 1 + i));
}

/** What the leader does about the cluster version (etcd: `version.Monitor`). */
export type VersionDecision =
  | { readonly kind: "keep" }
  | { readonly kind: "set"; readonly version: string }
  /** A downgrade was asked for that is not to the minor version right below `from`. */
  | {
      readonly kind: "impossible";
      readonly of: "cluster-version" | "minimal-server-version";
      readonly from: string;
    };

const KEEP: VersionDecision = { kind: "keep" };

/**
 * Decides whether the cluster version must change. `servers`: the versions of all members,
 * undefined for those that did not answer. `cluster`: empty until a version was decided.
 * `downgrade`: the target of a downgrade that is under way.
 */
export function decideClusterVersion(seen: {
  readonly cluster: string;
  readonly servers: readonly (string | undefined)[];
  readonly downgrade: string | undefined;
}): VersionDecision {
  const least = leastOf(seen.servers);
  if (least !== undefined && least < versionOf(MIN_PEER_VERSION)!) return KEEP;
  const now = versionOf(seen.cluster);
  if (now === undefined) {
    return { kind: "set", version: least === undefined ? MIN_CLUSTER_VERSION : textOf(least) };
  }
  if (least === undefined) return KEEP;
  if (seen.downgrade === undefined) {
    const isRaise = now < least && isSameMajor(now, least);
    return isRaise ? { kind: "set", version: textOf(least) } : KEEP;
  }
  const target = versionOf(seen.downgrade);
  if (target === now) return KEEP;
  if (target !== now - 1) return { kind: "impossible", of: "cluster-version", from: seen.cluster };
  if (target !== least - 1) {
    return { kind: "impossible", of: "minimal-server-version", from: textOf(least) };
  }
  return { kind: "set", version: textOf(target) };
}

/** The lowest version; undefined when one is unknown. */
function leastOf(servers: readonly (string | undefined)[]): number | undefined {
  const versions = servers.map((server) => versionOf(server ?? ""));
  return versions.includes(undefined) ? undefined : Math.min(...(versions as number[]));
}

const isSameMajor = (a: number, b: number) => Math.floor(a / 1000) === Math.floor(b / 1000);

/** Whether all members run the target version, so that the downgrade is complete. */
export function isDowngraded(target: string, servers: readonly (string | undefined)[]): boolean {
  return servers.every((server) => versionOf(server ?? "") === versionOf(target));
}

/** The cluster version that a downgrade request names; undefined when the text is not a version. */
export function downgradeTarget(text: string): string | undefined {
  const version = versionOf(SEMANTIC.test(text) ? text : `${text}.0`);
  return SEMANTIC.test(text) || SEMANTIC.test(`${text}.0`) ? textOf(version!) : undefined;
}

/** The versions that `go-semver` accepts. */
const SEMANTIC = /^\d+\.\d+\.\d+(-[0-9A-Za-z.-]*)?(\+[0-9A-Za-z.-]*)?$/;

/**
 * Why a downgrade may not begin: it must go down by one minor version, and only one may be under
 * way.
 */
export function refusalOfDowngrade(
  target: string,
  now: { readonly cluster: string; readonly isDowngrading: boolean },
): ErrorName | undefined {
  const isNext = versionOf(target) === (versionOf(now.cluster) ?? 0) - 1;
  if (!isNext) return "invalidDowngradeTargetVersion";
  return now.isDowngrading ? "downgradeInProcess" : undefined;
}

/** Why this server may not join a cluster, and the member whose version shows it. */
export type VersionMismatch =
  | { readonly kind: "too low" | "too high"; readonly bound: string; readonly id: bigint }
  /** No member answered. */
  | { readonly kind: "unknown" };

/**
 * Why this server may not join a cluster whose members report these cluster versions; undefined if
 * it may. Usually no version may be above this server's. During a downgrade, each must be exactly
 * one minor version above it. If no member reports a valid version, the mismatch is "unknown".
 */
export function findVersionMismatch(
  versions: ReadonlyMap<bigint, string>,
  { isDowngrading }: { readonly isDowngrading: boolean },
): VersionMismatch | undefined {
  const own = versionOf(SERVER_VERSION)!;
  const max = isDowngrading ? own + 1 : own;
  const min = isDowngrading ? max : versionOf(MIN_CLUSTER_VERSION)!;
  let isKnown = false;
  for (const [id, text] of versions) {
    const version = versionOf(text);
    if (version === undefined) continue;
    if (version < min) return { kind: "too low", bound: textOf(min), id };
    if (version > max) return { kind: "too high", bound: textOf(max), id };
    isKnown = true;
  }
  return isKnown ? undefined : { kind: "unknown" };
}

/** The refusal if the cluster's version is above this server's; otherwise undefined. */
export function refusalOfClusterVersion(cluster: string): string | undefined {
  return (versionOf(cluster) ?? 0) > versionOf(SERVER_VERSION)!
    ? "invalid downgrade; server version is lower than determined cluster version"
    : undefined;
}

/**
 * Why this server cannot use a page file of this version, in etcd's words; undefined when it can.
 */
export function refusalOfStorageVersion(storage: string): string | undefined {
  const version = versionOf(storage);
  if (version === undefined) return undefined;
  if (!isSameMajor(version, versionOf(SERVER_VERSION)!)) {
    return "changing major storage version is not supported";
  }
  const [least, most] = [versionOf(UNNAMED_STORAGE_VERSION)!, versionOf(SERVER_VERSION)!];
  if (version >= least && version <= most) return undefined;
  return `version "${textOf(version < least ? version + 1 : version)}" is not supported`;
}

/** Whether a page file of this version names its version. */
export function isStored(version: string): boolean {
  return versionOf(version)! >= versionOf(FIRST_STORED)!;
}
