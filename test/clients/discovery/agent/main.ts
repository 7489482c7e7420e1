/**
 * Two agents in front of a cluster with TLS and users, through kills, reloads, a full database and
 * an outage, with dig, curl and Prometheus. No healthy instance may ever be missing from their DNS
 * or their files. Without `--server`, quord and etcd run side by side.
 *
 *   npm run suite -- agent [--quick] [--server quord|etcd] [--outage SECONDS]
 *
 * Only the full run holds times to their limits. `--quick` has one member and a long lease.
 */
import type { Kind } from "../../../lib/binaries.ts";
import { readArguments, runCommand, say } from "../../../lib/cluster/command.ts";
import { Prometheus } from "./prometheus.ts";
import { startDeployment } from "./deployment.ts";
import { settle, type Fixture, STORIES } from "./stories.ts";
import { Witness } from "./witness.ts";

const given = readArguments(["server", "outage"]);
const KINDS = (given.text("server")?.split(",") ?? ["quord", "etcd"]) as Kind[];
const SIZE = given.isQuick
  ? { members: 1, ttlSeconds: 120, intervalMs: 250, idleMs: 3_000, lingerMs: 0 }
  : { members: 3, ttlSeconds: 10, intervalMs: 2_000, idleMs: 25_000, lingerMs: 25_000 };
const OUTAGE_MS = given.number("outage", { full: 300, quick: 1 }) * 1000;

async function tell(kind: Kind): Promise<string[]> {
  const problems: string[] = [];
  const deployment = await startDeployment({ kind, ...SIZE });
  const nodes = [deployment.owner, deployment.follower];
  const prometheus = await Prometheus.start(deployment.follower.http);
  await settle(deployment, deployment.services.keys(), "first");
  const witness = new Witness(nodes, deployment.services.keys());
  const time: Fixture["time"] = (what, ms, limitMs) => {
    say(`${kind}: ${what} after ${Math.round(ms)} ms; the limit is ${limitMs} ms`);
    if (ms > limitMs && !given.isQuick) problems.push(`${what} too late`);
  };
  try {
    for (const [name, story] of Object.entries(STORIES)) {
      witness.story = name;
      await story({ ...deployment, ...SIZE, outageMs: OUTAGE_MS, witness, prometheus, time });
      say(`${kind}: ${name}`);
    }
  } catch (error) {
    const logs = nodes.map(({ agent }) => agent.log.replace(/^.*"info".*\n/gm, ""));
    problems.push([`${witness.story}: ${(error as Error).stack}`, ...logs].join("\n"));
  }
  await witness.stop();
  await Promise.all(nodes.map((node) => node.stop("SIGTERM")));
  say(`${kind}: ${witness.looks} looks at DNS and the files, ${witness.gaps.size} gaps`);
  return [...problems, ...witness.gaps].map((problem) => `${kind}: ${problem}`);
}

await runCommand("agent", async () => (await Promise.all(KINDS.map(tell))).flat());
