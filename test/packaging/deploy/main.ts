/**
 * The files of `deploy/`, read by the programs that they are for: helm with a real API server,
 * docker-compose, promtool and Prometheus. All of it runs in a network namespace of its own.
 *
 *   npm run suite -- deploy [--quick]
 */
import { parseArgs } from "node:util";
import { runCommand, skip } from "../../lib/cluster/command.ts";
import { needKubeApiServer } from "../../lib/conda.ts";
import { isWithin, must, runWithin } from "../../lib/machine.ts";
import { checkChart } from "./chart.ts";
import { checkCompose } from "./compose.ts";
import { needHelm } from "./helm.ts";
import { checkQueries, checkRules } from "./monitoring.ts";

const { values } = parseArgs({ options: { quick: { type: "boolean", default: false } } });

// The first use installs these programs, which needs the machine's own network.
needHelm();
needKubeApiServer();
if (!isWithin()) process.exit(runWithin() ?? skip("this user can make no networks"));
must("ip link set dev lo up");
// The programs in Go live for seconds, and save CPU time if they collect less garbage.
process.env["GOGC"] ??= "400";

await runCommand("deploy", async () => {
  checkCompose();
  checkRules();
  await checkChart({ isQuick: values.quick });
  await checkQueries();
  return [];
});
