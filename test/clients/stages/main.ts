/**
 * `npm run suite -- stages [--only REGEXP] [--no-java]`: runs `quordctl deploy` with real agents,
 * TLS and users, under requests. One file goes to eight nginx and to two Spring Boot programs, and
 * a Git repository goes to the machines of `shop/`. In `folders/`, Prometheus, Traefik and Debian's
 * nginx read all files of their folders. `systemd.ts` types the guide. The suite judges the order
 * of the restarts and the answers, and no delay. `--only` chooses scenarios by name, and
 * `--no-java` leaves out those of Spring Boot.
 */
import { parseArgs } from "node:util";
import { runCommand, say } from "../../lib/cluster/command.ts";
import { needProgram } from "../../lib/system-programs.ts";
import { SecureCluster } from "../applications/secure-cluster.ts";
import { buildShop } from "../rollout/shop.ts";
import { Fleet, rolesFor } from "./fleet.ts";
import { HOST_ROLES } from "./folders/host.ts";
import { FOLDER_SCENARIOS } from "./folders/scenarios.ts";
import { NGINX, type Program, springBoot } from "./programs.ts";
import { NGINX_SCENARIOS, type Scenarios, SPRING_SCENARIOS } from "./scenarios.ts";
import { SHOP_SCENARIOS } from "./shop/scenarios.ts";
import { Shop } from "./shop/shop.ts";
import { SYSTEMD_SCENARIOS } from "./systemd.ts";
import { addUsers } from "./user.ts";

const { values } = parseArgs({
  options: { only: { type: "string", default: "" }, "no-java": { type: "boolean" } },
});
const isChosen = (name: string): boolean => new RegExp(values.only).test(name);
const hasAny = (scenarios: object): boolean => Object.keys(scenarios).some(isChosen);
const hasJava = values["no-java"] !== true && hasAny(SPRING_SCENARIOS);
for (const name of ["nginx", "curl"] as const) needProgram(name);
if (hasJava) needProgram("mvn");

await runCommand("stages", async () => {
  if (
    !hasJava &&
    ![NGINX_SCENARIOS, SHOP_SCENARIOS, FOLDER_SCENARIOS, SYSTEMD_SCENARIOS].some(hasAny)
  )
    return ["--only matches no scenario"];
  if (hasAny(NGINX_SCENARIOS)) await runOnFleet(NGINX, NGINX_SCENARIOS);
  if (hasJava) await runOnFleet(springBoot(await buildShop()), SPRING_SCENARIOS);
  if (hasAny(SHOP_SCENARIOS)) {
    await using cluster = await SecureCluster.start(3);
    await using shop = new Shop(cluster);
    await shop.start();
    await runChosen(SHOP_SCENARIOS, () => shop);
  }
  if (hasAny(FOLDER_SCENARIOS)) {
    await using cluster = await SecureCluster.start(1);
    await addUsers(cluster, HOST_ROLES);
    await runChosen(FOLDER_SCENARIOS, () => cluster);
  }
  if (hasAny(SYSTEMD_SCENARIOS)) {
    await using cluster = await SecureCluster.start(3);
    await runChosen(SYSTEMD_SCENARIOS, () => cluster);
  }
  return [];
});

async function runOnFleet(program: Program, scenarios: Scenarios): Promise<void> {
  await using cluster = await SecureCluster.start(3);
  await addUsers(cluster, rolesFor(program));
  await using fleet = await Fleet.start(cluster, program);
  await runChosen(scenarios, () => fleet.beginRecord().then(() => fleet));
}

async function runChosen<T>(scenarios: Scenarios<T>, prepare: () => T | Promise<T>): Promise<void> {
  for (const [name, scenario] of Object.entries(scenarios)) {
    if (!isChosen(name)) continue;
    say(name);
    await scenario(await prepare());
  }
}
