/**
 * A member whose disk is fast, and then takes 2 ms for each read. The store is eight times as large
 * as the member's cache, and the readers share one connection.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { median } from "../../test/lib/figures.ts";
import { freshDir, startMember } from "../../test/lib/processes.ts";
import { fill, keyOf, PUT, putRequest, RANGE, rangeRequest, shuffled } from "../lib/data.ts";
import { repeat } from "../lib/repeat.ts";
import { Wire } from "../lib/wire.ts";
import type { Measure } from "./compare.ts";
import type { Values } from "./results.ts";

const READERS = 32;
const KEYS = 50_000;
const LOAD_MS = 5000;
const VALUE = new Uint8Array(4096);

export const slowReads: Measure = async (kind, scale) => {
  const [keys, forMs] = [KEYS * scale, LOAD_MS * scale];
  const { env, setDelayMs } = delayedDisk();
  const flags = [`--backend-cache-bytes=${(keys * VALUE.length) / 8}`];
  const member = await startMember(kind, { flags, env });
  const readers = await Wire.connect(member.endpoint);
  const writer = await Wire.connect(member.endpoint);
  await fill(writer, shuffled(keys), { keyOf, value: VALUE });

  const load = async (): Promise<Values> => {
    const [puts, ...gets] = await Promise.all([
      repeat(() => writer.unary(PUT, putRequest(keyOf(keys))), { forMs, pauseMs: 5 }),
      ...Array.from({ length: READERS }, () => repeat(() => getAny(readers, keys), { forMs })),
    ]);
    return { perSecond: (gets.flat().length * 1000) / forMs, medianPutMs: median(puts) };
  };
  // The first load warms the compiler up.
  await load();
  const fast = await load();
  setDelayMs(2);
  const slow = await load();
  readers.close();
  writer.close();
  await member.kill();
  return { "fast-disk": fast, "slow-disk": slow };
};

/** Compiles the library that delays the reads of a process which has the returned variables. */
function delayedDisk(): { env: Record<string, string>; setDelayMs: (ms: number) => void } {
  const dir = freshDir();
  const [library, delayFile] = [join(dir, "slow-reads.so"), join(dir, "delay")];
  const source = join(import.meta.dirname, "../lib/slow-reads.c");
  execFileSync("cc", ["-O2", "-shared", "-fPIC", "-o", library, source]);
  writeFileSync(delayFile, Uint8Array.of(0));
  return {
    env: { LD_PRELOAD: library, READ_DELAY_FILE: delayFile },
    setDelayMs: (ms) => writeFileSync(delayFile, Uint8Array.of(ms), { flag: "r+" }),
  };
}

async function getAny(wire: Wire, keys: number): Promise<void> {
  const request = rangeRequest({ key: keyOf(randomInt(keys)), rangeEnd: new Uint8Array(0) });
  assert.ok((await wire.unary(RANGE, request)).length > VALUE.length, "the reply has its value");
}
