/**
 * The console in Chromium, against three members with mutual TLS and users, and against etcd. Each
 * file of `scenarios/` has the scenarios of a view. Halfway through, the leader is killed. With
 * etcd, the claims of `sign-ins.ts` follow.
 *
 *   npm run suite -- console [--quick] [--only REGEXP] [--server quord|etcd]
 *                            [--screenshots DIR] [--keep]
 *
 * `--quick` plays every fourth scenario of each view and all of `WHOLE_FILES` with quord, and the
 * second scenario of each view with etcd.
 *
 * `--only` is matched against "FILE: CLAIM". `--keep` plays nothing: it prints a link, and another
 * for each Enter. Without nginx, or without a version of etcd, only what needs it is skipped.
 */
import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { parseArgs } from "node:util";
import { type Kind, peer } from "../../lib/binaries.ts";
import { runCommand, say } from "../../lib/cluster/command.ts";
import { everyNth } from "../../lib/cluster/sample.ts";
import { findProgram } from "../../lib/system-programs.ts";
import { play, type Scenarios } from "./scenario.ts";
import { checkSignIns, TOKENS } from "./sign-ins.ts";
import { Fixture } from "./fixture.ts";

const WHOLE_FILES = new Set(["safety.ts", "session.ts", "live.ts", "editor.ts", "import.ts"]);

const text = { type: "string" } as const;
const flag = { type: "boolean" } as const;
const { values } = parseArgs({
  options: { only: text, server: text, screenshots: text, keep: flag, quick: flag },
});
const kinds: Kind[] = values.server === undefined ? ["quord", "etcd"] : [values.server as Kind];
let chosenCount = 0;

function isChosen(claim: string): boolean {
  const matches = new RegExp(values.only ?? "").test(claim);
  if (matches) chosenCount++;
  return matches;
}

/**
 * Whether a program is installed. A missing one skips only its claim: ending the command as skipped
 * would hide the failures so far.
 */
function isHere(program: string, path: string | undefined, claim: string): boolean {
  if (path === undefined) say(`skipped  ${claim}: ${program} not found`);
  return path !== undefined;
}

function sampleOf<T>(scenarios: readonly T[], file: string, kind: Kind): readonly T[] {
  if (!values.quick) return scenarios;
  if (kind === "etcd") return scenarios.slice(1, 2);
  return WHOLE_FILES.has(file) ? scenarios : everyNth(scenarios, 4);
}

async function chosenScenarios(kind: Kind): Promise<[string, Scenarios[string]][]> {
  const folder = join(import.meta.dirname, "scenarios");
  const all: Record<string, Scenarios[string]> = {};
  for (const file of readdirSync(folder)) {
    const exported: Partial<Record<string, Scenarios>> = await import(join(folder, file));
    const scenarios = {
      ...exported["scenarios"],
      ...(kind === kinds[0] && exported["browserScenarios"]),
    };
    for (const [claim, scenario] of sampleOf(Object.entries(scenarios), file, kind))
      all[`${file.slice(0, -3)}: ${claim}`] = scenario;
  }
  return Object.entries(all)
    .filter(([name]) => isChosen(name))
    .filter(([name]) => !name.startsWith("proxy:") || isHere("nginx", findProgram("nginx"), name));
}

async function playAll(kind: Kind): Promise<string[]> {
  const scenarios = await chosenScenarios(kind);
  if (scenarios.length === 0) return [];
  if (kind === "etcd" && !isHere(kind, peer(kind), "the scenarios with etcd")) return [];
  const fixture = await Fixture.start(kind);
  const problems: string[] = [];
  for (const [at, [name, scenario]] of scenarios.entries()) {
    if (kind === "quord" && values.only === undefined && at === scenarios.length >> 1) {
      await (await fixture.killLeader())();
      say("the leader was killed, and is back");
    }
    const error = await play(scenario, fixture, values.screenshots).catch(
      (failure: Error) => failure,
    );
    if (error) problems.push(`${kind}, ${name}\n${error.message}`);
    say(`${error ? "FAILED" : "ok"}  ${kind}, ${name}`);
  }
  if (/^\s+at /m.test(fixture.console.log))
    problems.push(`the console's log:\n${fixture.console.log}`);
  await fixture.close();
  return problems;
}

/** Before 3.7, etcd reveals less about its users, so the console has to ask in another way. */
async function checkSignInsAtEtcd(): Promise<string[]> {
  const runs = ["etcd", "etcd-3.6", "etcd-3.5"].flatMap((name) =>
    TOKENS.map(async (tokens) => {
      const claim = `sign-ins: changes of users end them at ${name}, with ${tokens} tokens`;
      if (!isChosen(claim) || !isHere(name, peer(name), claim)) return [];
      const checked = checkSignIns("etcd", tokens, { program: peer(name)! });
      const error = await checked.catch((failure: Error) => failure);
      say(`${error ? "FAILED" : "ok"}  ${claim}`);
      return error ? [`${claim}\n${error.stack}`] : [];
    }),
  );
  return (await Promise.all(runs)).flat();
}

async function keep(kind: Kind): Promise<never> {
  const fixture = await Fixture.start(kind);
  await fixture.browser.close();
  console.log(`quordctl ${fixture.flags.join(" ")}\n${await fixture.console.link()}`);
  for await (const _ of createInterface(process.stdin)) console.log(await fixture.console.link());
  return await new Promise(() => {});
}

await runCommand("console", async () => {
  if (values.screenshots !== undefined) mkdirSync(values.screenshots, { recursive: true });
  if (values.keep) await keep(kinds[0]!);
  const problems: string[] = [];
  for (const kind of kinds) problems.push(...(await playAll(kind)));
  if (kinds.includes("etcd")) problems.push(...(await checkSignInsAtEtcd()));
  return chosenCount > 0 ? problems : [`no scenario matches ${values.only}`];
});
