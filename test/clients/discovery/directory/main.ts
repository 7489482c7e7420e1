/**
 * The directory of services on real clusters of quord and etcd, with Go's gRPC resolver.
 *
 *   npm run suite -- directory [--quick] [--programs quord,etcd] [--scenarios outage,pause]
 *                              [--ttl 10] [--outage 300]
 *
 * --quick runs four scenarios side by side, most with one member, and only reports times.
 */
import { needPeer } from "../../../lib/binaries.ts";
import { Cluster } from "../../../lib/cluster/cluster.ts";
import { readArguments, runCommand, say } from "../../../lib/cluster/command.ts";
import type { Program } from "../../../lib/cluster/node.ts";
import { SCENARIOS } from "./scenarios.ts";
import { Fixture } from "../../../lib/clients/fixture.ts";

const QUICK = ["resolver", "election", "outage", "full"];

const args = readArguments(["programs", "scenarios", "ttl", "outage"]);
needPeer("resolver");
const { isQuick } = args;
const programs = (args.text("programs") ?? "quord,etcd").split(",") as Program[];
const names = args.text("scenarios")?.split(",") ?? (isQuick ? QUICK : Object.keys(SCENARIOS));
const ttlSeconds = args.number("ttl", { full: 10, quick: 6 });
const outageSeconds = args.number("outage", { full: 300, quick: 7 });

async function play(program: Program, name: string): Promise<string[]> {
  const size = isQuick && name !== "election" ? 1 : 3;
  const cluster = await Cluster.start({ programs: Array(size).fill(program) });
  const fixture = new Fixture({ endpoints: cluster.nodes.map(({ endpoint }) => endpoint) });
  try {
    const setting = { cluster, fixture, ttlSeconds, outageSeconds, judgesTime: !isQuick };
    say(`${program}, ${name}: ${await SCENARIOS[name]!(setting)}`);
    return [];
  } catch (error) {
    return [`${program}, ${name}: ${(error as Error).stack}\n${fixture.errors.join("\n")}`];
  } finally {
    await fixture.close();
    await cluster.stop();
  }
}

await runCommand("directory", async () => {
  const problems: Promise<string[]>[] = [];
  for (const name of names) {
    if (!isQuick) await Promise.all(problems);
    problems.push(...programs.map((program) => play(program, name)));
  }
  return (await Promise.all(problems)).flat();
});
