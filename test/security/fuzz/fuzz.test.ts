/**
 * Steps are the blocks of `src/` that V8 counts for coverage, so no clock decides. Work within
 * built-in functions has no steps: `npm run suite -- fuzz` measures that.
 */
// Needs its own process: V8 does not count steps in code that another file has loaded.
import assert from "node:assert/strict";
import { Session } from "node:inspector/promises";
import { test } from "node:test";
import { damaged, oddByte, stretchesOf, textOf } from "./inputs.ts";

// V8 counts only in code that it compiles afterwards.
const session = new Session();
session.connect();
await session.post("Profiler.enable");
await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true });
const { Prng } = await import("../../../src/common/base/index.ts");
const { PARSERS } = await import("./parsers.ts");

const SEED = Number(process.env["QUORD_SEED"] ?? 1);
const SOURCES = new URL("../../../src/", import.meta.url).href;
const STRETCHED_BYTES = 16 * 1024;
/** Quadratic work would take hundreds or thousands of steps per byte. */
const STEPS_PER_BYTE_MAX = 40;

/** Steps since the last call. */
async function takeSteps(): Promise<number> {
  const { result } = await session.post("Profiler.takePreciseCoverage");
  const functions = result
    .filter(({ url }) => url.startsWith(SOURCES))
    .flatMap((file) => file.functions);
  return functions.flatMap(({ ranges }) => ranges).reduce((sum, { count }) => sum + count, 0);
}

for (const { name, sample, accepts } of PARSERS) {
  const parse = (text: string) => accepts(Buffer.from(text, "latin1"));

  test(`${name}: damaged input is accepted or refused, and causes no other error`, () => {
    const prng = new Prng(SEED);
    const valid = textOf(sample);
    assert.ok(parse(valid));
    let refused = 0;
    for (let i = 0; i < 1000; i++) {
      const text = damaged(valid, prng);
      assert.doesNotThrow(() => (refused += parse(text) ? 0 : 1), JSON.stringify(text));
    }
    assert.ok(refused > 0);
  });

  test(`${name}: steps are linear in the input, whichever part is stretched`, async () => {
    const prng = new Prng(SEED);
    await takeSteps();
    for (const stretch of stretchesOf(sample)) {
      const tail = oddByte(prng);
      parse(stretch(STRETCHED_BYTES, ""));
      parse(stretch(STRETCHED_BYTES, tail));
      const perByte = (await takeSteps()) / (2 * STRETCHED_BYTES);
      assert.ok(
        perByte > 0 && perByte <= STEPS_PER_BYTE_MAX,
        `${perByte} steps a byte for ${JSON.stringify(stretch(30, tail))}`,
      );
    }
  });
}
