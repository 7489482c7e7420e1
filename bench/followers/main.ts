/**
 * Many machines follow one settings file over TLS, beside etcd.
 *
 *   npm run bench -- followers [--connections 1000] [--rounds 3] [--only PART] [--quick]
 *
 * The parts are `followers`, which `npm run bench -- figures followers` publishes, and `reporters`,
 * in which the machines also report what they have. The command fails if one change costs a
 * reporter more than one write. No time is judged.
 */
import { readArguments, runCommand } from "../../test/lib/cluster/command.ts";
import { besideEtcd } from "../figures/compare.ts";
import { measureRounds } from "../figures/measure.ts";
import { figuresTable } from "../figures/pages/tables.ts";
import { CORES } from "../lib/report.ts";
import { MACHINES } from "./machines.ts";
import { reporters } from "./reporters.ts";
import { followers } from "./ways.ts";

const given = readArguments(["connections", "rounds", "only"]);
const connections = given.number("connections", { full: MACHINES, quick: 20 });
const rounds = given.number("rounds", { full: 3, quick: 1 });
const parts = Object.entries({ followers, reporters }).filter(
  ([name]) => name === (given.text("only") ?? name),
);

await runCommand("followers", async () => {
  if (![connections, rounds].every((count) => Number.isInteger(count) && count > 0))
    return ["--connections and --rounds must be whole numbers above 0"];
  if (parts.length === 0) return ["--only takes followers or reporters"];
  for (const [name, measure] of parts) {
    const figures = await measureRounds(name, besideEtcd(measure), rounds, connections / MACHINES);
    const caption = `${name}: ${connections} connections on ${CORES}, rounds: ${rounds}`;
    console.log(`\n${caption}\n\n${figuresTable(figures)}\n`);
  }
  return [];
});
