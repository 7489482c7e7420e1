/**
 * TLS of quord beside that of etcd: a table of good and bad clients, the command line clients, the
 * settings of well-known installers, and the files of `quordutl certs`. Each case states the
 * outcome for both servers.
 *
 *   npm run suite -- tls [--only REGEXP]
 */
import { spawnSync } from "node:child_process";
import { readArguments, runCommand, skip } from "../../lib/cluster/command.ts";
import type { Kind } from "../../lib/binaries.ts";
import { CTL } from "./ctl.ts";
import { FOLDER } from "./folder.ts";
import { SETUPS } from "./setups.ts";
import { type Case, type Scenario, Fixture } from "./fixture.ts";
import { TABLE } from "./table.ts";

/** The outcomes of a scenario's cases with one kind of server. */
async function play(scenario: Scenario, kind: Kind): Promise<string[]> {
  const fixture = new Fixture(kind);
  const outcomeOf = async ([, probe]: Case) => fixture.mark(await probe(fixture));
  try {
    await fixture.start(scenario);
    if (scenario.isParallel) return await Promise.all(scenario.cases.map(outcomeOf));
    const outcomes: string[] = [];
    for (const one of scenario.cases) outcomes.push(await outcomeOf(one));
    return outcomes;
  } finally {
    await fixture.stop();
  }
}

/** Prints a line for each case, and returns those with an unexpected outcome. */
async function compare(scenario: Scenario): Promise<string[]> {
  const [etcd, quord] = await Promise.all([play(scenario, "etcd"), play(scenario, "quord")]);
  return scenario.cases.flatMap(([name, , outcome, outcomeOfEtcd = outcome], i) => {
    const title = `${scenario.name}: ${name}`.padEnd(60);
    const line = `${title} etcd: ${etcd[i]!.trim().padEnd(10)} quord: ${quord[i]!.trim()}`;
    console.log(line);
    return quord[i] === outcome && etcd[i] === outcomeOfEtcd ? [] : [line];
  });
}

const only = new RegExp(readArguments(["only"]).text("only") ?? "");
if (!String(spawnSync("curl", ["-V"]).stdout).includes("HTTP2")) skip("no curl with HTTP/2");
await runCommand("tls", async () => {
  const scenarios = [...TABLE, ...CTL, ...SETUPS, FOLDER].filter(({ name }) => only.test(name));
  const problems: string[] = [];
  for (const scenario of scenarios) problems.push(...(await compare(scenario)));
  const cases = scenarios.flatMap((scenario) => scenario.cases);
  const different = cases.filter((one) => one[3] !== undefined);
  console.log(`${cases.length} cases, of which ${different.length} differ from etcd on purpose`);
  return problems;
});
