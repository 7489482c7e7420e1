/**
 * The claims about `quordctl apply`, against etcd.
 *
 *   npm run suite -- apply
 */
import { runCommand, say, skip } from "../../lib/cluster/command.ts";
import { ClusterNode, pathOf, type Program } from "../../lib/cluster/node.ts";
import { freePort } from "../../lib/processes.ts";
import { applyClaims, type Start } from "./apply-claims.ts";

const PROGRAMS = ["etcd", "etcd-3.6", "etcd-3.5"] as const;

function starterOf(program: Program): Start {
  return async (flags) => {
    const hasTls = flags.some((flag) => flag.startsWith("--cert-file"));
    const secureUrl = hasTls ? `https://127.0.0.1:${await freePort()}` : undefined;
    const node = await ClusterNode.make({ name: "n", flags, secureUrl });
    node.start(program, { initialCluster: `n=${node.peerUrl}`, state: "new" });
    await node.serving();
    node.client.close();
    return { endpoint: secureUrl ?? node.endpoint, stop: () => node.kill() };
  };
}

if (PROGRAMS.some((program) => pathOf(program) === undefined)) skip("needs etcd 3.5 to 3.7");
await runCommand("apply", async () => {
  for (const program of PROGRAMS) {
    for (const [name, claim] of Object.entries(applyClaims)) {
      say(`${program}: ${name}`);
      await claim(starterOf(program), "etcd");
    }
  }
  return [];
});
