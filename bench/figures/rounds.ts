/**
 * Runs the rounds of one part, and sends the figures to `main.ts`. Each part has a
 * process of its own, so that a failure leaves no server behind that would disturb the next part.
 */
import { say } from "../../test/lib/cluster/command.ts";
import { must } from "../../test/lib/machine.ts";
import type { PartName } from "./pages/sections.ts";
import { PARTS } from "./parts.ts";
import { figuresOf, type Round, type Side } from "./results.ts";

export interface Order {
  readonly name: PartName;
  readonly rounds: number;
  readonly isQuick: boolean;
}

const QUICK_SCALE = 0.02;

process.once("disconnect", () => process.exit(1));

const { name, rounds, isQuick } = JSON.parse(process.argv[2]!) as Order;
const part = PARTS[name];
if (part.namespace === "net") must("ip link set dev lo up");
const all: Record<Side, Round[]> = { quord: [], rival: [] };
for (let round = 1; round <= rounds; round++) {
  const first = round % 2 === 1 ? "quord" : "rival";
  const { quord, rival } = await part.measure(isQuick ? QUICK_SCALE : 1, first);
  all.quord.push(quord);
  all.rival.push(rival);
  say(`${name}: round ${round} of ${rounds}`);
}
process.send!(figuresOf(all), () => process.exit(0));
