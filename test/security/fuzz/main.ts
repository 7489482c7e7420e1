/**
 * Stretches each part of each parser's input to the size limit, as it is and with an odd byte after
 * it, and measures the CPU time.
 *
 *   npm run suite -- fuzz [--only REGEXP] [--seed 1]
 *
 * Inputs grow in steps, so that a quadratic parser fails before it takes hours.
 */
import { parseArgs } from "node:util";
import { Prng } from "../../../src/common/base/index.ts";
import { oddByte, stretchesOf, textOf } from "./inputs.ts";
import { type Parser, PARSERS } from "./parsers.ts";

const PARTS_OF_LIMIT = [1 / 64, 1 / 8, 1];
/** Several times what the slowest parser needs, and time for compiling. */
const allowedMs = (bytes: number) => 100 + bytes * 0.002;

function cpuMs({ accepts }: Parser, text: string): number {
  const input = Buffer.from(text, "latin1");
  const before = process.threadCpuUsage();
  accepts(input);
  const { user, system } = process.threadCpuUsage(before);
  return (user + system) / 1000;
}

/** Prints the longest time of a parser, and returns whether all times were linear. */
function isLinear(parser: Parser, prng: Prng): boolean {
  const { name, sample, bytesMax } = parser;
  const spareBytes = bytesMax - 2 * textOf(sample).length;
  let longestMs = 0;
  for (const stretch of stretchesOf(sample)) {
    for (const tail of ["", oddByte(prng)]) {
      for (const bytes of PARTS_OF_LIMIT.map((part) => Math.floor(part * spareBytes))) {
        const ms = cpuMs(parser, stretch(bytes, tail));
        longestMs = Math.max(longestMs, ms);
        if (ms <= allowedMs(bytes)) continue;
        console.log(
          `FAILED ${name}: ${ms} ms for ${bytes} bytes like`,
          JSON.stringify(stretch(30, tail)),
        );
        return false;
      }
    }
  }
  console.log(`ok     ${name}: at most ${longestMs.toFixed(0)} ms for ${bytesMax / 1024} KiB`);
  return true;
}

const { values } = parseArgs({
  options: { only: { type: "string", default: "" }, seed: { type: "string", default: "1" } },
});
const chosen = PARSERS.filter(({ name }) => new RegExp(values.only).test(name));
const failed = chosen.filter((parser) => !isLinear(parser, new Prng(Number(values.seed))));
process.exit(failed.length === 0 ? 0 : 1);
