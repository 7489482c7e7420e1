import { access, constants } from "node:fs/promises";
import { join, resolve } from "node:path";
import { systemErrorText } from "../../../common/base/index.ts";
import { dataDirPaths } from "../../../storage/disk/index.ts";
import { idToHex } from "../../../state/cluster/index.ts";
import type { Config } from "../../../server/config/index.ts";
import type { Inspection } from "../../../server/data-dir/index.ts";
import { checkMachine, purgeWarning } from "../../../server/process/index.ts";
import { type Finding, note, ok, stop } from "./findings.ts";

/**
 * Checks the machine and the data directory. `found` describes the directory, and is undefined if
 * that has no write-ahead log. Throws `FlagError`.
 */
export async function checkDirectory(
  config: Config,
  found: Inspection | undefined,
): Promise<Finding[]> {
  checkMachine(config);
  const findings = await checkContents(config, found);
  const warning = await purgeWarning(config);
  return warning === undefined ? findings : [...findings, note(warning)];
}

async function checkContents(config: Config, found: Inspection | undefined): Promise<Finding[]> {
  const path = resolve(config.dataDir);
  if (found === undefined) {
    if (config.membersFile !== undefined)
      return [note(`${path} has no data: quord would follow the members file; check --data-dir`)];
    return config.initialClusterState === "existing"
      ? [ok(`${path} has no data: quord joins as a new member`)]
      : [note(`${path} has no data: quord would begin an empty cluster; check --data-dir`)];
  }
  if (found.refusals.length > 0) return found.refusals.map(stop);
  return [
    ok(`${path} has member ${idToHex(found.memberId)} of cluster ${idToHex(found.clusterId)}`),
    ...found.corrections.map((fault) => note(`quord corrects this at startup: ${fault}`)),
    ...(await checkRights(config)),
  ];
}

async function checkRights(config: Config): Promise<Finding[]> {
  const { wal, snap } = dataDirPaths(config);
  try {
    for (const path of [wal, snap, join(snap, "db")]) await access(path, constants.W_OK);
    return [];
  } catch (error) {
    return [stop(`${systemErrorText(error as Error)}; run quord as a user who may write there`)];
  }
}
