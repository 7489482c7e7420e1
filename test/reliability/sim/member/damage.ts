/** Damages data that a member needs. It must report the damage, or still give right answers. */
import assert from "node:assert/strict";
import type { Prng } from "../../../../src/common/base/index.ts";
import { damageOf } from "../../../../src/server/data-dir/damage.ts";
import { newestCommit } from "../claims/stored-database.ts";
import { StoredLog } from "../claims/stored-log.ts";
import { PAGE_BYTES } from "../commit-check.ts";
import { DIR } from "../data-dir.ts";
import type { Disk, SimFile } from "../disk.ts";
import { check, checkHashes, checkHistory, checkPairs } from "./examine.ts";
import type { Ledger } from "./ledger.ts";
import { type Life, live } from "./life.ts";
import { compact, put } from "./requests.ts";

/** A part of most values, and what damage makes of it. Only a checksum can tell them apart. */
const PADDING = { sound: "vvvvvvvv", damaged: "vvvwvvvv" };

/** Each reads the file in another way. The last two could give damage a valid checksum. */
const USES: readonly ((life: Life, ledger: Ledger) => void | Promise<void>)[] = [
  checkHistory,
  checkPairs,
  checkHashes,
  async (life) => {
    const image = Buffer.from(await life.snapshot(0));
    assert.ok(!image.includes(PADDING.damaged), "a snapshot has a damaged value");
  },
  (life) => life.askAll([put("after", "the damage")]),
  async (life) => {
    await life.ask(compact(life.member.state.store.currentRevision));
    await life.member.defragment();
  },
];

/** Damages a stopped member's disk, before a start or after it. Returns whether that was found. */
export async function damageAndUse(disk: Disk, ledger: Ledger, random: Prng): Promise<boolean> {
  const at = { disk, ledger, seed: random.next() };
  const run = async (work: (life: Life) => Promise<void>): Promise<boolean> => {
    const { error } = await live({ ...at, work }).catch((error: unknown) => ({ error }));
    if (error !== undefined && damageOf(error, DIR) === undefined) throw error;
    return error !== undefined;
  };
  const damageRunning = async (life: Life): Promise<void> => {
    await life.member.committed();
    damagePages(disk, random);
    await USES[random.below(USES.length)]!(life, ledger);
  };
  if (random.oneIn(4)) (random.oneIn(2) ? damageLog : damagePages)(disk, random);
  else await run(damageRunning);
  return run(async (life) => check(life, ledger));
}

/** Changes a value in some pages of the newest commit, or flips any bit in one of them. */
function damagePages(disk: Disk, random: Prng): void {
  const file = disk.file(`${DIR.snap}/db`);
  const offsets = newestCommit(file, "written")!.pages.map((page) => page * PAGE_BYTES);
  file.isDamaged = true;
  if (random.oneIn(4)) {
    const within = random.below(random.oneIn(2) ? 100 : PAGE_BYTES);
    return flipBit(file, offsets[random.below(offsets.length)]! + within, random);
  }
  const rarity = 1 + random.below(4);
  for (const offset of offsets.filter(() => random.oneIn(rarity))) {
    const page = Buffer.from(file.bytes(offset, PAGE_BYTES, "written"));
    const at = page.indexOf(PADDING.sound, random.below(PAGE_BYTES / 2));
    if (at >= 0) file.sync(file.write(Buffer.from(PADDING.damaged), offset + at));
  }
}

function damageLog(disk: Disk, random: Prng): void {
  const log = new StoredLog(disk, "written");
  const segments = log.segments();
  const { content } = segments[random.below(segments.length)]!;
  flipBit(content, random.below(log.endOf(content)), random);
}

function flipBit(file: SimFile, at: number, random: Prng): void {
  const byte = file.bytes(at, 1, "written")[0]!;
  file.sync(file.write(Uint8Array.of(byte ^ (1 << random.below(8))), at));
}
