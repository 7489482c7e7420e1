/**
 * Runs the rounds of one part, and sends the figures to `main.ts`. Each part has a
 * process of its own, so that a failure leaves no server behind that would disturb the next part.
 */
import { measureRounds } from "./measure.ts";
import type { PartName } from "./pages/sections.ts";
import { PARTS } from "./parts.ts";

export interface Order {
  readonly name: PartName;
  readonly rounds: number;
  readonly isQuick: boolean;
}

const QUICK_SCALE = 0.02;

process.once("disconnect", () => process.exit(1));

const { name, rounds, isQuick } = JSON.parse(process.argv[2]!) as Order;
const figures = await measureRounds(name, PARTS[name], rounds, isQuick ? QUICK_SCALE : 1);
process.send!(figures, () => process.exit(0));
