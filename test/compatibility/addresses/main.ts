/**
 * Compares how etcd and quord handle addresses: names with two addresses, machines with one address
 * family, zones, ports in use, search domains, and proxies. Users must see the same from both. The
 * check runs in a network namespace, and needs root for that.
 *
 *   npm run suite -- addresses [--only REGEXP]
 */
import { parseArgs } from "node:util";
import { EXIT_SKIPPED, needPeer } from "../../lib/binaries.ts";
import { addLink, prepare, SCENARIOS } from "./scenarios.ts";
import { Side } from "./side.ts";
import { isWithin, Machine, runWithin } from "../../lib/machine.ts";

async function main(): Promise<number> {
  const { values } = parseArgs({ options: { only: { type: "string", default: "" } } });
  needPeer("etcd");
  if (!isWithin()) {
    const status = runWithin();
    if (status === undefined) console.log("skipped: this user can make no networks");
    return status ?? EXIT_SKIPPED;
  }
  const machine = new Machine();
  addLink();
  const scenarios = SCENARIOS.filter(({ name }) => new RegExp(values.only).test(name));
  let wrong = 0;
  for (const { name, see, quord: expected } of scenarios) {
    prepare(machine);
    const etcd = expected ?? (await see(new Side("etcd"), machine));
    const quord = await see(new Side("quord"), machine);
    if (quord === etcd) continue;
    wrong++;
    console.log(
      `${name}\n  ${expected === undefined ? "etcd" : "wanted"}: ${etcd}\n  quord: ${quord}`,
    );
  }
  console.log(`addresses: ${scenarios.length} scenarios, ${wrong} differ`);
  return wrong === 0 ? 0 : 1;
}

process.exit(await main());
