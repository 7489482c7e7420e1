/**
 * Measures the rows "backup" and "restore and start" of the published figures beside etcd, at any
 * size. It only prints them.
 *
 *   npm run bench -- restore [--gb 2] [--kinds quord,etcd]
 */
import { parseArgs } from "node:util";
import type { Kind } from "../test/lib/binaries.ts";
import { largeStore } from "./figures/size/measure.ts";
import { table } from "./lib/report.ts";

const { values } = parseArgs({
  options: {
    gb: { type: "string", default: "2" },
    kinds: { type: "string", default: "quord,etcd" },
  },
});
const gb = Number(values.gb);
if (!(gb > 0)) throw new Error("--gb must be a number above 0");

const measure = largeStore({ gb, steps: ["backup", "restore"] });
const rows: string[][] = [];
for (const kind of values.kinds.split(",") as Kind[]) {
  const { file, backup, restore } = await measure(kind, 1);
  const figures = [file!.fileGb, backup!.seconds, backup!.longestPutMs, restore!.seconds];
  rows.push([kind, ...figures.map((figure) => figure!.toFixed(2))]);
}
console.log(table(["", "file, GB", "backup, s", "slowest put, ms", "restore and start, s"], rows));
process.exit(0);
