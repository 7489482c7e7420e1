/**
 * The limits of policies, with real members, etcd and kube-apiserver. `--quick` has fewer crowds,
 * and leaves out Kubernetes and the earlier quord.
 *
 *   npm run suite -- policies [--quick] [--only greedy,routes,crowd,snapshot,mixed,kubernetes]
 */
import { readArguments, runCommand } from "../../lib/cluster/command.ts";
import { crowd, mixed, snapshot } from "./clusters.ts";
import { kubernetes } from "./kubernetes.ts";
import { routes } from "./routes.ts";
import { greedyUser } from "./tenants.ts";

const args = readArguments(["only"]);

const SCENARIOS: Readonly<Record<string, () => Promise<void>>> = {
  greedy: greedyUser,
  routes,
  crowd: () => crowd(args),
  snapshot,
  mixed: () => mixed(args),
  ...(!args.isQuick && { kubernetes }),
};

await runCommand("policies", async () => {
  const problems: string[] = [];
  for (const name of args.text("only")?.split(",") ?? Object.keys(SCENARIOS)) {
    const scenario = SCENARIOS[name];
    if (scenario === undefined) return [`there is no scenario "${name}"`];
    await scenario().catch((error: Error) => problems.push(`${name}: ${error.stack}`));
  }
  return problems;
});
