/**
 * A large store starts, takes a new member, is read, compacted, backed up and restored. A run at
 * 20 GB takes half an hour, and needs 65 GB in `TMPDIR`. etcd advises no more than 8 GB, so it is
 * left out.
 *
 *   npm run bench -- size [--gb 20] [--quick]
 */
import { readArguments, runCommand } from "../../test/lib/cluster/command.ts";
import { figuresTable } from "../figures/pages/tables.ts";
import { figuresOf } from "../figures/results.ts";
import { CORES } from "../lib/report.ts";
import { largeStore, QUICK_GB } from "./measure.ts";

const gb = readArguments(["gb"]).number("gb", { full: 20, quick: QUICK_GB });

await runCommand("size", async () => {
  if (!(gb >= QUICK_GB)) return [`--gb must be a number of at least ${QUICK_GB}`];
  const round = await largeStore({ gb })("quord", 1);
  console.log(`\n${figuresTable(figuresOf({ quord: [round], rival: [] }))}`);
  console.log(`\n${gb} GB of values on ${CORES}. CPU time and memory are the first member's.\n`);
  return [];
});
