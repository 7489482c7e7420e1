/** Machines follow the file and report on it, while `quordctl rollout` waits for them. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { ctlProgram } from "../../test/lib/binaries.ts";
import { cpuSeconds } from "../../test/lib/cpu.ts";
import { run } from "../../test/lib/processes.ts";
import type { Measure } from "../figures/compare.ts";
import type { Values } from "../figures/results.ts";
import { growthOf, secondsOf } from "../lib/usage.ts";
import { Machines, machinesAt } from "./machines.ts";
import { ReportWrites } from "./report-writes.ts";
import { KEY, Store } from "./store.ts";

/** A multiple of the time between two renewals. */
const IDLE_SECONDS = 4;
const BURST = 100;
/** A reporter pauses for 1.5 s after a write. A needless second one would come within this time. */
const REST_MS = 2_000;
const WAIT_SECONDS = 120;

export const reporters: Measure = async (kind, scale) => {
  const count = machinesAt(scale);
  await using store = await Store.start(kind);
  const urls = store.voters.map(({ url }) => url);
  await using _ = await Machines.start({ count, urls, tls: store.tls, key: KEY, reports: true });
  const seconds = await secondsOf(() => rollout(store, count));
  const renewals = await idle(store);
  const one = await deploy(store, count, 1);
  assert.ok(one.writesEach! <= 1, `${kind}: one change cost a reporter ${one.writesEach} writes`);
  const many = await deploy(store, count, BURST);
  return { "one-change": one, "many-changes": many, "no-change": { seconds }, renewals };
};

async function idle({ voters }: Store): Promise<Values> {
  const used = growthOf(voters, cpuSeconds);
  await sleep(IDLE_SECONDS * 1000);
  return { cpuMsPerSecond: (1000 * used().reduce((sum, one) => sum + one)) / IDLE_SECONDS };
}

/** Puts the file so many times without a pause, and then runs the command. */
async function deploy(store: Store, count: number, changes: number): Promise<Values> {
  using writes = await ReportWrites.watch(store.client);
  const begunAt = performance.now();
  for (let i = 0; i < changes; i++) await store.change();
  await rollout(store, count);
  const endedAt = performance.now();
  await sleep(REST_MS);
  assert.equal(writes.byMachine.size, count, "rollout has succeeded before all have reported");
  return {
    seconds: (endedAt - begunAt) / 1000,
    afterReportsSeconds: (endedAt - writes.lastAt) / 1000,
    writesEach: Math.max(...writes.byMachine.values()),
  };
}

async function rollout({ ctlFlags }: Store, count: number): Promise<void> {
  const args = [...ctlFlags, "rollout", KEY, `--min=${count}`, `--wait=${WAIT_SECONDS}s`];
  const { code, stderr } = await run(ctlProgram("quord"), args, { timeoutMs: 2000 * WAIT_SECONDS });
  assert.equal(code, 0, `rollout: exit code ${code}\n${stderr}`);
}
