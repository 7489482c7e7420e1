/**
 * Measures a member whose disk is fast, then takes 2 ms for each read, and then is fast again. The
 * store is eight times as large as the member's cache, and the readers share one connection.
 *
 *   npm run bench -- slow-reads [--quick] [--value-bytes 4096] [--program PATH]
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { cpuSeconds } from "../test/lib/cpu.ts";
import { freshDir, startMember } from "../test/lib/processes.ts";
import { fill, keyOf, PUT, putRequest, RANGE, rangeRequest, shuffled } from "./lib/data.ts";
import { table } from "./lib/report.ts";
import { Wire } from "./lib/wire.ts";

const { values: flags } = parseArgs({
  options: {
    quick: { type: "boolean", default: false },
    "value-bytes": { type: "string", default: "4096" },
    program: { type: "string" },
  },
});
const READERS = 32;
const LIST_KEYS = 500;
const KEYS = flags.quick ? 10_000 : 50_000;
const ROUND_MS = flags.quick ? 1500 : 5000;
const value = new Uint8Array(Number(flags["value-bytes"]));

const dir = freshDir();
const [library, delayFile] = [join(dir, "slow-reads.so"), join(dir, "delay")];
const source = join(import.meta.dirname, "lib/slow-reads.c");
execFileSync("cc", ["-O2", "-shared", "-fPIC", "-o", library, source]);
writeFileSync(delayFile, Uint8Array.of(0));
const member = await startMember("quord", {
  ...(flags.program !== undefined && { program: flags.program }),
  flags: [`--backend-cache-bytes=${(KEYS * value.length) / 8}`],
  env: { LD_PRELOAD: library, READ_DELAY_FILE: delayFile },
});
const [readers, writer] = [
  await Wire.connect(member.endpoint),
  await Wire.connect(member.endpoint),
];
await fill(writer, shuffled(KEYS), { keyOf, value });

/** Repeats a call for one round, and returns its times in milliseconds. */
async function timesOf(call: () => Promise<unknown>, { pauseMs = 0 } = {}): Promise<number[]> {
  const times: number[] = [];
  for (const end = performance.now() + ROUND_MS; performance.now() < end; ) {
    const begun = performance.now();
    await call();
    times.push(performance.now() - begun);
    if (pauseMs > 0) await sleep(pauseMs);
  }
  return times;
}

async function read(keys: number): Promise<void> {
  const first = randomInt(KEYS - keys);
  const rangeEnd = keys === 1 ? new Uint8Array(0) : keyOf(first + keys);
  const reply = await readers.unary(RANGE, rangeRequest({ key: keyOf(first), rangeEnd }));
  assert.ok(reply.length > keys * value.length, "the reply has its values");
}

function median(times: readonly number[]): string {
  return times.toSorted((a, b) => a - b)[times.length >> 1]!.toFixed(2);
}

async function measure(delayMs: number): Promise<string[]> {
  writeFileSync(delayFile, Uint8Array.of(delayMs), { flag: "r+" });
  const before = cpuSeconds(member.pid);
  const [puts, ...gets] = await Promise.all([
    timesOf(() => writer.unary(PUT, putRequest(keyOf(KEYS))), { pauseMs: 5 }),
    ...Array.from({ length: READERS }, () => timesOf(() => read(1))),
  ]);
  const count = gets.flat().length;
  const microseconds = ((cpuSeconds(member.pid) - before) * 1e6) / count;
  const lists = await timesOf(() => read(LIST_KEYS));
  const rate = (count * 1000) / ROUND_MS;
  return [`${delayMs}`, rate.toFixed(0), microseconds.toFixed(0), median(puts), median(lists)];
}

// The first round warms the compiler up.
await measure(0);
const head = [
  "delay of a read, ms",
  `gets/s of ${READERS} readers`,
  "CPU for a get, µs",
  "median put beside them, ms",
  `list of ${LIST_KEYS}, ms`,
];
console.log(table(head, [await measure(0), await measure(2), await measure(0)]));
readers.close();
writer.close();
await member.stop();
