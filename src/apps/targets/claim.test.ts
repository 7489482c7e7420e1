import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { beforeEach, test } from "node:test";
import { freshDir } from "../../../test/lib/processes.ts";
import { Claim } from "./claim.ts";
import { Disk } from "./testkit.ts";

const temporary = freshDir();
beforeEach(() => (process.env["TMPDIR"] = temporary));

const claimTo = ({ spec }: Disk, isStrict = true, more = {}): Claim =>
  new Claim({ ...spec, ...more }, { isStrict });

async function markerOf({ target: { state } }: Disk): Promise<string> {
  await state.make();
  return state.pathOf("claim");
}

/** Lets the agents look in turn. Resolves with which of them find the file shared. */
async function look(times: number, ...claims: Claim[]): Promise<boolean[]> {
  for (let i = 0; i < times; i++) for (const claim of claims) await claim.renew();
  return claims.map(({ isShared }) => isShared);
}

test("two agents with their own state notice each other, until one has ended", async () => {
  const disk = new Disk();
  const strict = claimTo(disk);
  const plain = claimTo(disk, false, { stateDir: freshDir() });
  assert.deepEqual(await look(3, strict, plain), [true, true]);
  assert.deepEqual(await look(4, strict), [false]);
  assert.deepEqual(disk.listing, {});
});

test("two agents that share no temporary files notice each other through their state", async () => {
  const disk = new Disk();
  await markerOf(disk);
  process.env["TMPDIR"] = join(temporary, "missing");
  assert.deepEqual(await look(3, claimTo(disk), claimTo(disk)), [true, true]);
});

test("the marker of an earlier agent is no second agent, and neither is a lost one", async () => {
  const disk = new Disk();
  const marker = await markerOf(disk);
  await claimTo(disk).renew();
  const claim = claimTo(disk);
  assert.deepEqual(await look(2, claim), [false]);
  for (let i = 0; i < 3; i++) {
    fs.rmSync(marker);
    assert.deepEqual(await look(1, claim), [false]);
  }
  await claimTo(disk).renew();
  assert.deepEqual(await look(2, claim), [false]);
});

test("only a file with stages or healthy gets a marker, whose time no file system rounds", async () => {
  const disk = new Disk();
  const marker = await markerOf(disk);
  await claimTo(disk, false).renew();
  assert.equal(fs.existsSync(marker), false);
  await claimTo(disk).renew();
  assert.equal(fs.statSync(marker).mtimeMs % 2000, 0);
});

test("a marker that cannot be made is no second agent", async () => {
  const disk = new Disk();
  fs.mkdirSync(await markerOf(disk));
  assert.deepEqual(await look(4, claimTo(disk)), [false]);
});

test("a link in the marker's place is not followed", async () => {
  const disk = new Disk({ other: "kept" });
  fs.symlinkSync(join(disk.out, "other"), await markerOf(disk));
  await claimTo(disk).renew();
  assert.deepEqual(disk.listing, { other: "kept" });
});
