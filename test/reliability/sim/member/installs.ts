/** A member gets a snapshot from a leader, and entries after it. A fault interrupts that. */
import assert from "node:assert/strict";
import { Prng } from "../../../../src/common/base/index.ts";
import { drawSurvival, newDisk } from "../data-dir.ts";
import type { Disk } from "../disk.ts";
import type { Fault } from "../disk-calls.ts";
import { checkPages } from "./examine.ts";
import {
  contentOf,
  type Follower,
  follow,
  type Image,
  LEADER_TERM,
  type Promises,
} from "./follower.ts";
import { grant, put } from "./requests.ts";
import { enforceRules } from "./rules.ts";

const SEED = 3;
const OWN_PUTS = 30;
const LATER = 4;

/** The snapshot of a leader that has more entries than the member, and other ones. */
const image = await leaderImage();

async function leaderImage(): Promise<Image> {
  let made: Image | undefined;
  await follow({
    disk: newDisk(),
    // The seed sets the clock. With other times, the receiver would see another history.
    seed: SEED,
    work: async (member) => {
      await member.ask(grant(7n, 600));
      for (let i = 0; i < 90; i++) await member.ask(put(`s${i % 40}`, "x".repeat(200), 7n));
      made = await member.image();
    },
  });
  return made!;
}

/** The process that ends early. */
async function script(member: Follower): Promise<void> {
  const asked = Array.from({ length: OWN_PUTS }, (_, i) => member.ask(put(`f${i}`, "own")));
  await Promise.all(asked.slice(0, 10));
  await member.sendSnapshot(image);
  // These reach raft before its next Ready, which so has the snapshot, entries and their commit.
  member.append(image, LATER / 2);
  await member.applied(image.index);
  member.append({ index: image.index + LATER / 2, term: LEADER_TERM }, LATER / 2);
  await member.applied(image.index + LATER);
  await member.time.sleep(150);
}

/** The expected state without a fault, after some of the later entries. */
const expected = new Map<number, ReturnType<typeof contentOf>>();
for (let count = 0; count <= LATER; count++) {
  const disk = newDisk();
  const work = async (member: Follower) => {
    await member.sendSnapshot(image);
    await member.applied(image.index);
    if (count > 0) member.append(image, count);
    await member.applied(image.index + count);
    expected.set(image.index + count, contentOf(member.member));
  };
  await follow({ disk, seed: SEED, work });
}

/**
 * Starts the next process. It must have everything that was promised and nothing else, and go on.
 */
async function examine(disk: Disk, promises: Promises, fault?: Fault): Promise<void> {
  const work = async (life: Follower) => {
    const { member, time } = life;
    while (!member.hasLeader || member.state.appliedIndex < member.committedIndex) {
      await time.sleep(1);
    }
    await member.caughtUp();
    const { keys, hash } = contentOf(member);
    // The member adds entries for its election and its name, so the index does not tell what it
    // has.
    const index = [...expected].find(([, content]) => content.hash === hash)?.[0];
    if (index === undefined) {
      assert.ok(promises.acknowledged < image.index, "the snapshot was acknowledged and is gone");
      assert.ok(keys.every((key) => key.startsWith("f")));
      assert.ok(keys.length >= promises.puts, "puts were acknowledged and are gone");
    } else {
      assert.ok(index >= promises.acknowledged, "entries were acknowledged and are gone");
      assert.deepEqual(keys, expected.get(index)!.keys);
    }
    if (fault !== undefined) return;
    assert.ok(await life.ask(put("alive", "yes")));
    await member.committed();
    checkPages(life);
  };
  await follow({ disk, seed: SEED + 1, work, opened: enforceRules(disk), ...(fault && { fault }) });
}

const whole = await follow({ disk: newDisk(), seed: SEED, work: script });
const first = whole.trace.findIndex((call) => /^create .*\/tmp/.test(call)) + 1;

/** The numbers of the file calls from the beginning of the snapshot on. */
export const INSTALL_CALLS = { first, last: whole.trace.length };

/** Throws unless the snapshot is installed whole or not at all. */
export async function interruptInstall(fault: Fault, timing = SEED): Promise<void> {
  const disk = newDisk();
  const promises = { acknowledged: 0, puts: 0 };
  const opened = enforceRules(disk);
  await follow({ disk, seed: SEED, timing, fault, promises, opened, work: script });
  const random = new Prng(fault.nth + timing);
  const left = fault.how === "cut" ? disk.afterPowerLoss(drawSurvival(random)) : disk;
  if (!random.oneIn(3)) return examine(left, promises);
  // The power fails during the next start.
  await examine(left, promises, { nth: 1 + random.below(70), how: "cut" });
  await examine(left.afterPowerLoss(drawSurvival(random)), promises);
}

/** Interrupts one install for each seed, at a random call that changes the disk. */
export async function runInstalls(options: { count: number; seed: number }): Promise<void> {
  const of = /^(write|sync|rename|unlink|truncate)/;
  const changes = (calls: string[]): number => calls.filter((call) => of.test(call)).length;
  const [before, during] = [
    changes(whole.trace.slice(0, first)),
    changes(whole.trace.slice(first)),
  ];
  for (let seed = options.seed; seed < options.seed + options.count; seed++) {
    const random = new Prng(seed);
    const how = (["cut", "killed", "EIO"] as const)[random.below(3)]!;
    const fault = { nth: before + 1 + random.below(during), how, of };
    await interruptInstall(fault, seed).catch((cause: Error) => {
      throw new Error(`--rounds 1 --seed ${seed}: ${cause.message}`, { cause });
    });
  }
}
