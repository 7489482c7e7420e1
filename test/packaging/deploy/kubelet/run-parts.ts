/** `run-parts.ts NODE PART...`, which `main.ts` starts in the node's network, with its own mounts. */
import assert from "node:assert/strict";
import { runCommand, say } from "../../../lib/cluster/command.ts";
import { isWithin, Machine } from "../../../lib/machine.ts";
import { Namespace } from "./namespace.ts";
import { logsOf, NODE_ADDRESS } from "./node/node.ts";
import { PARTS } from "./parts.ts";

const [node = "", ...names] = process.argv.slice(2);

async function problemsOf(name: string): Promise<string[]> {
  say(`--- ${name}`);
  const namespace = await Namespace.make(node, `${name}-${process.pid}`);
  try {
    await PARTS[name]!.run(namespace);
    return [];
  } catch (error) {
    console.log(error, `\n${logsOf(node)}\n${await namespace.describe()}`);
    return [`${name}: ${(error as Error).stack}`];
  } finally {
    await namespace.sh(`kubectl delete namespace ${namespace.name} --wait=false`);
  }
}

await runCommand("kubelet", async () => {
  assert.ok(isWithin(), "use: npm run suite -- kubelet");
  const machine = new Machine();
  machine.hosts = ["127.0.0.1 localhost"];
  machine.resolver = [`nameserver ${NODE_ADDRESS}`];
  const problems: string[] = [];
  for (const name of names) problems.push(...(await problemsOf(name)));
  return problems;
});
