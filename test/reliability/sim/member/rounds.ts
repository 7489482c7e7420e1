/**
 * Runs one process of a member after the other on the same disk. Each does random work and ends at
 * a random moment.
 */
import assert from "node:assert/strict";
import { Prng } from "../../../../src/common/base/index.ts";
import { drawSurvival, newDisk } from "../data-dir.ts";
import type { Disk } from "../disk.ts";
import type { Fault, FaultKind } from "../disk-calls.ts";
import { damageAndUse } from "./damage.ts";
import { check, checkHashes, checkPages } from "./examine.ts";
import { hashOf, openImage } from "./fresh-replay.ts";
import { Ledger } from "./ledger.ts";
import { type End, type Life, live } from "./life.ts";
import {
  compact,
  grant,
  put,
  putOp,
  remove,
  removeOp,
  type Request,
  revoke,
  txn,
} from "./requests.ts";
import { enforceRules } from "./rules.ts";

/** The number of processes that use one disk. Then a new disk is made, to keep the checks fast. */
const LIVES = 15;
/** The number of copies of each disk that are damaged in the end. */
const DAMAGES = 3;
const KEYS = 40;
const LEASES = 5;

/** Most processes end by a fault. */
const FATES: readonly (FaultKind | undefined)[] = [
  "cut",
  "cut",
  "cut",
  "killed",
  "killed",
  "EIO",
  "ENOSPC",
  "full",
  "short",
  undefined,
  undefined,
];

/** Rare calls at which a fault leaves something that the next process sees, but is not synced. */
const DELICATE_CALLS: readonly RegExp[] = [
  /^write \S+db (0|4096)\+/,
  /^sync \S+db$/,
  /^write \S+wal /,
  /^(rename|unlink)/,
  /^truncate/,
];

export interface Totals {
  readonly ends: Record<End, number>;
  promises: number;
  entries: number;
  /** Damaged disks that a member has refused. */
  refusals: number;
}

/** Runs some processes. Throws with the seed when a promise is broken. */
export async function runRounds(options: { rounds: number; seed: number }): Promise<Totals> {
  const ends = { stopped: 0, died: 0, killed: 0, cut: 0 };
  const totals = { ends, promises: 0, entries: 0, refusals: 0 };
  for (let from = 0; from < options.rounds; from += LIVES) {
    const seed = options.seed + from;
    try {
      await runWorld(seed, Math.min(LIVES, options.rounds - from), totals);
    } catch (error) {
      throw new Error(`--rounds ${LIVES} --seed ${seed}: ${(error as Error).message}`, {
        cause: error,
      });
    }
  }
  return totals;
}

async function runWorld(seed: number, lives: number, totals: Totals): Promise<void> {
  const random = new Prng(seed);
  const ledger = new Ledger();
  let disk = newDisk();
  for (let round = 0; round < lives; round++) {
    const fault = drawFault(random);
    const work = (life: Life) => liveAtRandom(life, ledger, random);
    const at = { disk, ledger, seed: random.next(), opened: enforceRules(disk) };
    const { end, error } = await live({ ...at, work, ...(fault && { fault }) });
    if (end === "died" && fault === undefined) throw error;
    totals.ends[end]++;
    if (end === "cut") disk = disk.afterPowerLoss(drawSurvival(random));
  }
  await examineWorld(disk, ledger, random);
  for (let count = 0; count < DAMAGES; count++) {
    if (await damageAndUse(disk.copy(), ledger.fork(), random)) totals.refusals++;
  }
  totals.promises += ledger.promises;
  totals.entries += ledger.lastIndex;
}

async function examineWorld(disk: Disk, ledger: Ledger, random: Prng): Promise<void> {
  const work = async (life: Life) => {
    check(life, ledger);
    checkHashes(life, ledger);
    checkPages(life);
  };
  const opened = enforceRules(disk);
  const { end, error } = await live({ disk, ledger, seed: random.next(), work, opened });
  if (end !== "stopped") throw error;
}

function drawFault(random: Prng): Fault | undefined {
  const how = FATES[random.below(FATES.length)];
  const of = DELICATE_CALLS[random.below(DELICATE_CALLS.length)]!;
  if (random.oneIn(2)) return how && { nth: 1 + random.below(8), how, of };
  // Some faults come during the start, most of them later.
  return how && { nth: 1 + random.below(random.oneIn(4) ? 30 : 110), how };
}

/** Checks the state, then sends random requests. */
async function liveAtRandom(life: Life, ledger: Ledger, random: Prng): Promise<void> {
  check(life, ledger);
  checkHashes(life, ledger);
  const draw = new Draw(random, life, ledger.lives);
  const background: Promise<unknown>[] = [];
  for (let waves = 2 + random.below(14); waves > 0; waves--) {
    const requests = Array.from({ length: 1 + random.below(14) }, () => draw.request());
    const asked = life.askAll(requests);
    if (random.oneIn(15)) background.push(checkImage(life, ledger, random.below(10)));
    if (random.oneIn(15)) background.push(life.member.defragment());
    if (random.oneIn(4)) await life.read();
    if (random.oneIn(3)) await life.time.sleep(random.below(60));
    if (!random.oneIn(4)) await asked;
    if (random.oneIn(30)) await life.time.sleep(2000);
  }
  await Promise.all(background);
}

/** Checks that an image of the page file equals the store at some revision since the request. */
async function checkImage(life: Life, ledger: Ledger, pauseMs: number): Promise<void> {
  const { store } = life.member.state;
  const before = store.currentRevision;
  const bytes = await life.snapshot(pauseMs).catch(() => undefined);
  if (bytes === undefined) return;
  const image = openImage(bytes).state.store;
  assert.ok(image.currentRevision >= before, "the image is older than what was asked for");
  const replay = ledger.replay();
  const { currentRevision: revision, compactedRevision } = image;
  // At the revision of a compaction, the hash is the one that the compaction stored.
  if (compactedRevision !== replay.state.store.compactedRevision) return;
  if (compactedRevision === revision) return;
  assert.deepEqual(hashOf(image, revision), replay.hash(revision));
}

/** Draws random requests. Few keys and leases make them collide. */
class Draw {
  readonly #random: Prng;
  readonly #life: Life;
  /** Part of all values, so that no two values are equal. */
  readonly #name: string;
  #count = 0;

  constructor(random: Prng, life: Life, name: number) {
    this.#random = random;
    this.#life = life;
    this.#name = `${name}`;
  }

  request(): Request {
    const random = this.#random;
    const dice = random.below(100);
    if (dice < 60) return put(this.#key(), this.#value(), this.#lease());
    if (dice < 68) return remove(this.#key());
    if (dice < 71) return remove(this.#key(), this.#key());
    if (dice < 87) return this.#txn();
    if (dice < 92) return grant(BigInt(1 + random.below(LEASES)), 1 + random.below(4));
    if (dice < 95) return revoke(BigInt(1 + random.below(LEASES)));
    const revision = this.#life.member.state.store.currentRevision - random.below(30);
    return compact(Math.max(1, revision));
  }

  #txn(): Request {
    const random = this.#random;
    const compare = { key: Buffer.from(this.#key()), target: 0, version: random.below(3) };
    const keys = new Set([this.#key(), this.#key(), this.#key()]);
    const success = [...keys].map((key) =>
      random.oneIn(4) ? removeOp(key) : putOp(key, this.#value(), this.#lease()),
    );
    const failure = [removeOp(this.#key(), this.#key()), putOp(this.#key(), this.#value())];
    return txn({ compare: random.oneIn(3) ? [] : [compare], success, failure });
  }

  #key(): string {
    return `k/${this.#random.below(KEYS)}`;
  }

  #value(): string {
    const bytes = [0, 0, 20, 300, this.#random.oneIn(8) ? 6000 : 700][this.#random.below(5)]!;
    return `${this.#name}-${this.#count++}-${"v".repeat(bytes)}`;
  }

  #lease(): bigint {
    return BigInt(this.#random.oneIn(6) ? 1 + this.#random.below(LEASES) : 0);
  }
}
