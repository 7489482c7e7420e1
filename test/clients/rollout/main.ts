/**
 * `npm run suite -- rollout [--only REGEXP] [--no-java]`: deploys a settings file to three agents
 * and Spring Boot programs, with TLS and users, and judges the status of `quordctl rollout`.
 * `--only` chooses scenarios by name. With `--no-java`, a copy of the file stands for each program.
 */
import { cpSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { runCommand, say, skip } from "../../lib/cluster/command.ts";
import { librariesOf } from "../applications/java.ts";
import { freshDir } from "../../lib/processes.ts";
import { findProgram } from "../../lib/system-programs.ts";
import { SecureCluster } from "../applications/secure-cluster.ts";
import { Deployment } from "./deployment.ts";
import { SCENARIOS } from "./scenarios.ts";
import { SPRING_SCENARIOS } from "./spring.ts";

const { values } = parseArgs({
  options: { only: { type: "string", default: "" }, "no-java": { type: "boolean" } },
});
const hasJava = values["no-java"] !== true;
if (hasJava && !["mvn", "curl"].every((name) => findProgram(name))) skip("needs mvn and curl");

await runCommand("rollout", async () => {
  const all = Object.entries({ ...SCENARIOS, ...(hasJava && SPRING_SCENARIOS) });
  const chosen = all.filter(([name]) => new RegExp(values.only).test(name));
  if (chosen.length === 0) return ["--only matches no scenario"];
  const classPath = hasJava ? await buildShop() : undefined;
  await using cluster = await SecureCluster.start(3);
  await using deployment = new Deployment(cluster, classPath);
  await deployment.start();
  for (const [name, scenario] of chosen) {
    say(name);
    await scenario(deployment);
  }
  return [];
});

/** Compiles a copy of the Spring Boot program, and returns its class path. */
async function buildShop(): Promise<string> {
  const folder = freshDir();
  cpSync(join(import.meta.dirname, "shop"), folder, { recursive: true });
  return `${join(folder, "target/classes")}:${await librariesOf(folder, "compile")}`;
}
