/** Fills a new member until it refuses, and counts what it has taken. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { dropDir } from "../../../lib/processes.ts";
import { Fixture } from "../fixture.ts";
import type { Build } from "../releases.ts";
import { BATCHES, type NextBatch } from "./batches.ts";
import type { Clients } from "./clients.ts";

const MIB = 1024 * 1024;
const RETRY_MS = 100;
/** No limit below holds this many items, so a member that takes more has ignored its limit. */
const ITEMS_MAX = 2_000_000;
/** Any other error, such as a timeout, says nothing about capacity. */
const REFUSAL = /database space exceeded|too many requests|share of \w+ exceeded/;

export interface Limit {
  readonly name: string;
  readonly flags: string;
  readonly items: readonly Item[];
  /** The member is full when it has refused this many whole batches in a row. */
  readonly refusals: number;
}

type Item = keyof typeof BATCHES;

/** The quota sees only committed data, so commits follow the count of writes, and not the clock. */
export const QUOTA: Limit = {
  name: "a quota of 2 MiB",
  flags: `--quota-backend-bytes ${2 * MIB} --backend-batch-limit 25 --backend-batch-interval 1h`,
  items: ["keys", "leases"],
  refusals: 1,
};

/**
 * This is the smallest limit that the manual names. Garbage causes refusals, too, and a member that
 * refuses collects it once a second. So the client tries for several collections.
 */
export const MEMORY: Limit = {
  name: "128 MiB of memory",
  flags: `--memory-limit-bytes ${128 * MIB}`,
  items: ["keys", "leases", "watches"],
  refusals: 30,
};

export interface Scenario {
  readonly limit: Limit;
  readonly item: Item;
  readonly clients: Clients;
}

/** A build's first process writes its cache of compiled code, which must not count against it. */
export async function warmUp(build: Build): Promise<void> {
  await using fixture = new Fixture(build);
  await (await fixture.serve()).stop();
}

/** Each client takes one batch, and the first one all the rest: there a share would show. */
export async function capacityOf(
  build: Build,
  { limit, item, clients }: Scenario,
): Promise<number> {
  await using fixture = new Fixture(build);
  const member = await fixture.serve(`quord --unsafe-no-fsync --bcrypt-cost 4 ${limit.flags}`);
  const batches = (await clients.connect()).map(BATCHES[item]);
  let total = 0;
  for (const next of batches) total += await countTaken(next);
  for (let refusals = 0; refusals < limit.refusals; ) {
    if (refusals > 0) await sleep(RETRY_MS);
    const taken = await countTaken(batches[0]!);
    refusals = taken === 0 ? refusals + 1 : 0;
    total += taken;
    assert.ok(total < ITEMS_MAX, `${build.name} refuses no ${item} with ${limit.name}`);
  }
  // Any count would be enough beside a release that has taken nothing.
  assert.ok(total > 0, `${build.name} takes no ${item} with ${limit.name}`);
  await member.stop("SIGKILL");
  dropDir(fixture.dir);
  return total;
}

async function countTaken(next: NextBatch): Promise<number> {
  const errors = await next();
  for (const error of errors) if (error !== "") assert.match(error, REFUSAL);
  return errors.filter((error) => error === "").length;
}
