/**
 * The life of one release of the chart, under writes, reads and watches whose history is checked.
 * No step takes more than one command. It runs on the Kubernetes of `pods/fixture.ts`.
 *
 *   npm run suite -- drill [--part life|earlier] [--gate on|off] [--seed N]
 *
 * `life` goes from an installation with users to a restore. `earlier` upgrades a running release of
 * the first chart and its programs to those of the checkout. By default both run.
 */
import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import { buildOf } from "../../../compatibility/releases/releases.ts";
import { ROOT } from "../../../lib/binaries.ts";
import { needS3Server } from "../../../reliability/backup-store/s3-server.ts";
import { OPTIONS, runOnKubernetes } from "../pods/fixture.ts";
import { FIRST, upgradeFirstChart } from "./earlier.ts";
import { liveThrough } from "./life.ts";

const { values: args } = parseArgs({ options: { ...OPTIONS, part: { type: "string" } } });
const seed = Number(args.seed);
assert.ok([undefined, "life", "earlier"].includes(args.part), "--part must be life or earlier");

needS3Server();
const first = buildOf(FIRST.commit).root;
const pull = (image: string): string => (image === `quord:${FIRST.tag}` ? first : ROOT);

await runOnKubernetes("drill", { seed, gate: args.gate, pull }, async (release) => {
  if (args.part !== "life") await upgradeFirstChart(release, seed);
  if (args.part !== "earlier") await liveThrough(release, seed);
});
