/** A backup behind the link takes its first snapshot, and then follows the writes. */
import { serverProgram, utlProgram } from "../../lib/binaries.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { metric } from "../../lib/cluster/metrics.ts";
import { Daemon } from "../../lib/daemon.ts";
import { freePort, freshDir, run } from "../../lib/processes.ts";
import { Clients } from "./clients.ts";
import { Sites } from "./sites.ts";
import { measure, type Result, statusOf, type Trial, writeBacklog } from "./trial.ts";

/** The backup stores what it has once a second, so it counts as level a little behind the leader. */
const LAG_SECONDS = 2;

export async function follow(trial: Trial): Promise<Result> {
  const sites = new Sites();
  const node = () => ({ namespace: sites.namespaces[0] });
  const cluster = await Cluster.start({ programs: ["quord"], node });
  try {
    return await runTrial(trial, sites, cluster);
  } finally {
    await cluster.stop();
    sites.close();
  }
}

async function runTrial(trial: Trial, sites: Sites, cluster: Cluster): Promise<Result> {
  const leader = cluster.nodes[0]!;
  const clients = new Clients(leader.client);
  await writeBacklog(trial, clients);
  await sites.separate(trial.link);
  const missingBytes = Number((await statusOf(leader)).dbSize);
  const [folder, metrics] = [freshDir(), `${sites.far.address}:${await freePort()}`];
  const flags = [`--endpoints=${leader.endpoint}`, `--to=${folder}`, `--metrics-addr=${metrics}`];
  const [enter, ...args] = [...sites.far.enter, serverProgram("quord"), "backup", ...flags];
  const backup = new Daemon(enter!, args);
  const stored = (): Promise<number> => metric(metrics, "quord_backup_revision").catch(() => 0);
  const seen: { at: number; revision: bigint }[] = [];
  const result = await measure(trial, leader, {
    sites,
    clients,
    missingBytes,
    hasReached: async ({ header }) => {
      seen.push({ at: Date.now(), revision: header!.revision });
      const earlier = seen.findLast(({ at }) => at < Date.now() - 1000 * LAG_SECONDS);
      return earlier !== undefined && (await stored()) >= earlier.revision;
    },
  });
  try {
    if (result.problems.length > 0) return result;
    const { header } = await statusOf(leader);
    await backup.until(async () => (await stored()) >= header!.revision);
  } finally {
    await backup.stop();
  }
  const { code, stderr } = await run(utlProgram("quord"), ["backup", "verify", folder]);
  return code === 0 ? result : { ...result, problems: [`it does not verify: ${stderr}`] };
}
