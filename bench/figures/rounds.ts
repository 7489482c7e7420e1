/**
 * Runs the alternating rounds of one part, and sends the figures to `main.ts`. Each part has a
 * process of its own, so that a failure leaves no server behind that would disturb the next part.
 */
import type { Kind } from "../../test/lib/binaries.ts";
import type { PartName } from "./labels.ts";
import { PARTS } from "./parts.ts";
import { figuresOf, type Round } from "./results.ts";

export interface Order {
  readonly name: PartName;
  readonly rounds: number;
  readonly isQuick: boolean;
}

const QUICK_SCALE = 0.02;

process.once("disconnect", () => process.exit(1));

const { name, rounds, isQuick } = JSON.parse(process.argv[2]!) as Order;
const { measure, isQuordOnly } = PARTS[name];
const kinds: readonly Kind[] = isQuordOnly ? ["quord"] : ["quord", "etcd"];
const all: Record<Kind, Round[]> = { quord: [], etcd: [] };
for (let round = 1; round <= rounds; round++) {
  for (const kind of round % 2 === 1 ? kinds : kinds.toReversed()) {
    const begun = performance.now();
    all[kind].push(await measure(kind, isQuick ? QUICK_SCALE : 1));
    const seconds = ((performance.now() - begun) / 1000).toFixed(0);
    console.log(`${name}, round ${round} of ${rounds}: ${kind} took ${seconds} s`);
  }
}
process.send!(figuresOf(all), () => process.exit(0));
