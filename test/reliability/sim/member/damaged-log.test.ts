// Integration test: it starts a member some hundred times.
import assert from "node:assert/strict";
import { test } from "node:test";
import { equalBytes, Prng } from "../../../../src/common/base/index.ts";
import { Frame, segmentsOf } from "../../../../src/storage/wal/index.ts";
import { DIR, newDisk } from "../data-dir.ts";
import type { Disk, SimFile } from "../disk.ts";
import { examine } from "./examine.ts";
import { Ledger } from "./ledger.ts";
import { type Life, live } from "./life.ts";
import { put } from "./requests.ts";

const SEED = 2;
/** The length, type and checksum of a record, and the length of its data. */
const HEAD_BYTES = 18;
const TYPE_OFFSET = 9;

/** A disk as a power loss has left it, and what was promised until then. */
interface Remains {
  readonly disk: Disk;
  readonly ledger: Ledger;
}

function lastSegment(disk: Disk): SimFile {
  return disk.file(`${DIR.wal}/${segmentsOf(disk.list(DIR.wal)).at(-1)!.file}`);
}

function bytesOf(file: SimFile): Uint8Array {
  const bytes = new Uint8Array(file.size);
  file.read(bytes, 0);
  return bytes;
}

/** Runs a new member. Each call of `keep` takes what a power loss would leave in that instant. */
async function remainsOf(
  work: (life: Life, disk: Disk, keep: () => void) => Promise<void>,
): Promise<Remains[]> {
  const [disk, ledger, random] = [newDisk(), new Ledger(), new Prng(SEED)];
  const all: Remains[] = [];
  const keep = (): void => {
    all.push({ disk: disk.afterPowerLoss(() => !random.oneIn(3)), ledger: ledger.fork() });
  };
  await live({ disk, ledger, seed: SEED, work: (life) => work(life, disk, keep) });
  return all;
}

/** Of each record: a bit in each byte of its head, the bits of its type, and one of its data. */
function* flipsIn(bytes: Uint8Array): Generator<[offset: number, bit: number]> {
  const [frame, random] = [new Frame(), new Prng(SEED)];
  for (let at = 0; frame.parse(bytes, at, bytes.length) === "record"; at = frame.end) {
    const end = frame.end - frame.padding;
    for (let i = at; i < Math.min(at + HEAD_BYTES, end); i++) yield [i, random.below(8)];
    for (const bit of [0, 1, 2]) yield [at + TYPE_OFFSET, bit];
    yield [end - 2, random.below(8)];
  }
}

test("a flipped bit in the log is refused, or loses nothing that was acknowledged", async () => {
  const [remains] = await remainsOf(async (life, _, keep) => {
    await life.ask(put("only in", "the log"));
    keep();
  });
  const bytes = bytesOf(lastSegment(remains!.disk));
  let refusals = 0;
  for (const [offset, bit] of flipsIn(bytes)) {
    const disk = remains!.disk.copy();
    lastSegment(disk).write(Uint8Array.of(bytes[offset]! ^ (1 << bit)), offset);
    await examine({ disk, ledger: remains!.ledger.fork(), seed: SEED }).catch((error: Error) => {
      assert.match(`bit ${bit} of byte ${offset}: ${error.message}`, /wal.* is damaged/);
      refusals++;
    });
  }
  assert.ok(refusals > 100, `${refusals} refusals`);
});

test("a member starts, whichever sectors of a long write to the log are lost", async () => {
  // The shifts move the borders of sectors through all parts of a record.
  for (let shift = 0; shift < 64; shift += 8) {
    const all = await remainsOf(async (life, disk, keep) => {
      await life.ask(put("shift", "x".repeat(shift)));
      await life.time.sleep(200);
      const before = bytesOf(lastSegment(disk));
      const short = Array.from({ length: 16 }, (_, i) => put(`k${i}`, "v"));
      const asked = life.askAll([...short, put("long", "x".repeat(1200))]);
      while (equalBytes(before, bytesOf(lastSegment(disk)))) await life.time.sleep(0.01);
      for (let count = 0; count < 5; count++) keep();
      await asked;
    });
    for (const remains of all) await examine({ ...remains, seed: SEED });
  }
});
