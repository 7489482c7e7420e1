/**
 * `npm run suite -- rollout [--only REGEXP] [--no-java]`: deploys a settings file to three agents
 * and Spring Boot programs, with TLS and users, and judges the status of `quordctl rollout`.
 * `--only` chooses scenarios by name. With `--no-java`, a copy of the file stands for each program.
 */
import { parseArgs } from "node:util";
import { runCommand, say, skip } from "../../lib/cluster/command.ts";
import { findProgram } from "../../lib/system-programs.ts";
import { SecureCluster } from "../applications/secure-cluster.ts";
import { Deployment } from "./deployment.ts";
import { SCENARIOS } from "./scenarios.ts";
import { buildShop } from "./shop.ts";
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
