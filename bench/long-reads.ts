/**
 * Three loads that read many records, beside etcd: 200 watchers that catch up, a RangeStream of
 * 300,000 small keys, and a restart with these keys. Each round has fresh members.
 *
 *   npm run bench -- long-reads [--rounds N] [--scale FRACTION]
 */
import { parseArgs } from "node:util";
import type { Kind } from "../test/lib/binaries.ts";
import { streamAndRestart } from "./figures/million.ts";
import { objects } from "./figures/objects.ts";
import { figuresOf, type Round } from "./figures/results.ts";
import { CORES, table, times } from "./lib/report.ts";

const KINDS: readonly Kind[] = ["quord", "etcd"];
const SHARE_OF_MILLION = 0.3;

const { values } = parseArgs({
  options: { rounds: { type: "string", default: "3" }, scale: { type: "string", default: "1" } },
});
const [rounds, scale] = [Number(values.rounds), Number(values.scale)];
if (!(rounds >= 1 && scale > 0)) throw new Error("--rounds and --scale must be numbers above 0");

const watchers = objects({ count: 20_000, bytes: 4096 }, ["create", "update", "catch-up"]);
const all: Record<Kind, Round[]> = { quord: [], etcd: [] };
for (let round = 1; round <= rounds; round++) {
  for (const kind of round % 2 === 1 ? KINDS : KINDS.toReversed()) {
    const catchUp = (await watchers(kind, scale))["catch-up"]!;
    const keys = await streamAndRestart(kind, SHARE_OF_MILLION * scale);
    all[kind].push({ "catch-up": catchUp, ...keys });
  }
}
const rows = figuresOf({ quord: all.quord, rival: all.etcd }).map(
  ({ load, metric, quord, rival, isClose }) => [
    `${load}, ${metric}`,
    `${quord} / ${rival}`,
    times(quord / rival!),
    isClose ? "yes" : "no",
  ],
);
console.log(table(["load", "quord / etcd", "ratio", "rounds overlap"], rows));
console.log(`\n${CORES}, medians of ${rounds} rounds`);
