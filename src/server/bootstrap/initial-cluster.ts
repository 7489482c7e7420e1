import { urlProblem } from "../../common/base/index.ts";
import { whyUrlsDiffer } from "../../wire/sockets/index.ts";
import {
  hasDuplicateUrl,
  localNameProblem,
  parseUrlsMap,
  type UrlsMap,
  urlsMapText,
} from "../../state/cluster/index.ts";
import type { BasicLogger } from "../../consensus/member/index.ts";
import { type Config, startError } from "../config/index.ts";

/** Parses the members in a text such as `--initial-cluster`. Throws FlagError. */
export function readNames(text: string): UrlsMap {
  const names = parseUrlsMap(text);
  for (const url of [...names.values()].flat()) {
    const problem = urlProblem(url);
    if (problem !== undefined) throw startError(`error setting up initial cluster: ${problem}`);
  }
  return names;
}

/**
 * Throws FlagError unless these members may found a cluster that includes this member (etcd:
 * `VerifyBootstrap`).
 */
export async function checkFounding(
  config: Config,
  names: UrlsMap,
  logger: BasicLogger,
): Promise<void> {
  if (config.hasV2Discovery) {
    throw startError(
      "--discovery is not supported: begin a new cluster with " +
        "--initial-cluster, or with --discovery-endpoints and --discovery-token",
    );
  }
  checkLocalName(config, names);
  await checkOwnUrls(config, names.get(config.name)!, logger);
  checkUnique(names);
}

/** Throws FlagError unless this member may join these members (etcd: `VerifyJoinExisting`). */
export function checkJoining(config: Config, names: UrlsMap): void {
  checkLocalName(config, names);
  checkUnique(names);
  if (config.discovery.token === "") return;
  throw startError("discovery URL should not be set when joining existing initial cluster");
}

function checkLocalName({ name }: Config, names: UrlsMap): void {
  const problem = localNameProblem(names, name);
  if (problem !== undefined) throw startError(problem);
}

/** `--initial-cluster` must give this member the URLs that it advertises. */
async function checkOwnUrls(
  { name, advertisePeerUrls: said }: Config,
  own: readonly string[],
  logger: BasicLogger,
): Promise<void> {
  const why = await whyUrlsDiffer(said.toSorted(), own, { logger });
  if (why === undefined) return;
  const named = (urls: readonly string[]) => urls.map((url) => `${name}=${url}`).join(",");
  const sorted = said.toSorted().join(",");
  const unsaid = own.filter((url) => !said.includes(url));
  if (unsaid.length > 0) {
    throw startError(
      `--initial-cluster has ${named(unsaid)} but missing from ` +
        `--initial-advertise-peer-urls=${sorted} (${why})`,
    );
  }
  const unnamed = said.filter((url) => !own.includes(url));
  if (unnamed.length > 0) {
    throw startError(
      `--initial-advertise-peer-urls has ${unnamed.join(",")} but missing from ` +
        `--initial-cluster=${named(said)}`,
    );
  }
  throw startError(
    `failed to resolve ${sorted} to match --initial-cluster=${named(said)} (${why})`,
  );
}

function checkUnique(names: UrlsMap): void {
  if (!hasDuplicateUrl(names)) return;
  throw startError(`initial cluster ${urlsMapText(names)} has duplicate url`);
}
