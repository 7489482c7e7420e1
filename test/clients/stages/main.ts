/**
 * `npm run suite -- stages [--only REGEXP] [--no-java]`: runs `quordctl deploy` for eight nginx and
 * two Spring Boot programs behind balancers, with real agents, TLS and users, under requests. It
 * judges the order of the restarts and the answers, and no delay. `--only` chooses scenarios by
 * name, and `--no-java` leaves out those of Spring Boot.
 */
import { parseArgs } from "node:util";
import { runCommand, say } from "../../lib/cluster/command.ts";
import { needProgram } from "../../lib/system-programs.ts";
import { SecureCluster } from "../applications/secure-cluster.ts";
import { buildShop } from "../rollout/shop.ts";
import { Fleet, rolesFor } from "./fleet.ts";
import { NGINX, type Program, springBoot } from "./programs.ts";
import { NGINX_SCENARIOS, type Scenarios, SPRING_SCENARIOS } from "./scenarios.ts";

const { values } = parseArgs({
  options: { only: { type: "string", default: "" }, "no-java": { type: "boolean" } },
});
const chosenOf = (scenarios: Scenarios): [string, Scenarios[string]][] =>
  Object.entries(scenarios).filter(([name]) => new RegExp(values.only).test(name));
const hasJava = values["no-java"] !== true && chosenOf(SPRING_SCENARIOS).length > 0;
for (const name of ["nginx", "curl"] as const) needProgram(name);
if (hasJava) needProgram("mvn");

await runCommand("stages", async () => {
  const parts = new Map<Program, Scenarios>();
  if (chosenOf(NGINX_SCENARIOS).length > 0) parts.set(NGINX, NGINX_SCENARIOS);
  if (hasJava) parts.set(springBoot(await buildShop()), SPRING_SCENARIOS);
  if (parts.size === 0) return ["--only matches no scenario"];
  await using cluster = await SecureCluster.start(3);
  const roles = rolesFor([...parts.keys()]);
  const users = Object.keys(roles).map((name) => [name, { roles: [name] }] as const);
  await cluster.issue(...users.map(([name]) => `--client=${name}`));
  await cluster.apply({ roles, users: Object.fromEntries(users) });
  for (const [program, scenarios] of parts) {
    await using fleet = await Fleet.start(cluster, program);
    for (const [name, scenario] of chosenOf(scenarios)) {
      say(name);
      await fleet.beginRecord();
      await scenario(fleet);
    }
  }
  return [];
});
