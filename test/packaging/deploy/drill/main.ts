/**
 * The life of one release of the chart, under writes, reads and watches whose history is checked.
 * No step takes more than one command. It runs on the Kubernetes of `pods/fixture.ts`.
 *
 *   npm run suite -- drill [--part life|earlier] [--gate on|off] [--seed N]
 *
 * `life` goes from an installation with users to a restore. `earlier` upgrades a running release of
 * an earlier chart and its programs to those of the checkout, and downgrades it. By default both
 * run.
 */
import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import { ROOT } from "../../../lib/binaries.ts";
import { needS3Server } from "../../../reliability/backup-store/s3-server.ts";
import { OPTIONS, runOnKubernetes } from "../pods/fixture.ts";
import { earlierImages, upgradeAndDowngrade } from "./earlier.ts";
import { liveThrough } from "./life.ts";

const { values: args } = parseArgs({ options: { ...OPTIONS, part: { type: "string" } } });
const seed = Number(args.seed);
assert.ok([undefined, "life", "earlier"].includes(args.part), "--part must be life or earlier");

needS3Server();
const images = earlierImages();
const pull = (image: string): string => images.get(image) ?? ROOT;

await runOnKubernetes("drill", { seed, gate: args.gate, pull }, async (release) => {
  if (args.part !== "life") await upgradeAndDowngrade(release, seed);
  if (args.part !== "earlier") await liveThrough(release, seed);
});
