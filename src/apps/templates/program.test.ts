import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { startFixture } from "../../../test/lib/clients/fixture.ts";
import { until } from "../../../test/lib/until.ts";
import { sleep } from "../../common/timers/index.ts";
import type { Drain, Drainer } from "../programs/index.ts";
import { KEY, Machine, ManualCheck, openStage } from "./machine-testkit.ts";

const IDLE: Drain = { refusal: undefined, noteWrite() {}, notePassing() {}, noteFailed() {} };

/** A machine in a trial, with two entries that drain. `paced` has a flag for each of its turns. */
async function startTrial(t: TestContext) {
  const { fixture } = await startFixture(t, {}, { timeoutMs: 60_000 });
  const paced: boolean[] = [];
  const drains: Drainer = {
    open: () => IDLE,
    begin: async (_drains, { isPaced }) => paced.push(isPaced) > 0,
  };
  const machine = new Machine(t, fixture, "web1", drains);
  const entry = { healthy: new ManualCheck(), drain: ["shop"], drainDelayMs: 0, report: true };
  const start = () => machine.start(entry, { ...entry, key: "other", target: "other" });
  const { client } = fixture;
  for (const key of [KEY, "other"]) await client.put(key, "1");
  const first = start();
  await machine.says("key");
  await (await openStage(fixture, "2")).name("web1");
  await machine.says("staged s1");
  return { client, paced, machine, first, start };
}

test("a put during a trial needs a turn, also after a restart of the agent", async (t) => {
  const { client, paced, machine, first, start } = await startTrial(t);
  await first.close();
  start();
  await machine.says("behind");
  await machine.says("staged s1");
  await client.put("other", "2");
  await until(() => paced.length === 3);
  assert.deepEqual(paced, [false, true, false]);
});

test("a put while the agent of a trial is stopped needs a turn", async (t) => {
  const { client, paced, first, start } = await startTrial(t);
  await first.close();
  await client.put("other", "2");
  start();
  await until(() => paced.length === 3);
  assert.deepEqual(paced, [false, true, false]);
});

test("a put that ends a trial needs a turn", async (t) => {
  const { client, paced } = await startTrial(t);
  await client.put(KEY, "3");
  await until(() => paced.length === 3);
  assert.deepEqual(paced, [false, true, false]);
});

for (const verdict of ["failed", "passing"] as const) {
  test(`steady changes do not keep a turn from ending as ${verdict}`, async (t) => {
    const { fixture } = await startFixture(t, {}, { timeoutMs: 60_000 });
    const verdicts: string[] = [];
    const drain = {
      ...IDLE,
      notePassing: () => void verdicts.push("passing"),
      noteFailed: () => void verdicts.push("failed"),
    };
    const drains: Drainer = { open: () => drain, begin: async () => true };
    const machine = new Machine(t, fixture, "web1", drains);
    // The program needs a second to pass, so each change comes before that.
    const slow = { isUp: verdict === "passing", intervalMs: 250, passes: 5, withinMs: 4_000 };
    const healthy = Object.assign(new ManualCheck(), slow);
    machine.start({ healthy, drain: ["shop"], drainDelayMs: 0 });
    let value = 0;
    for (; value < 300 && verdicts.length === 0; await sleep(100))
      await fixture.client.put(KEY, `<${++value}>`);
    assert.equal(verdicts[0], verdict);
    await until(() => machine.read("reloads").endsWith(`<${value}>`));
  });
}

test("a reload that keeps failing holds back no repair, and prolongs no turn", async (t) => {
  const { fixture } = await startFixture(t, {}, { timeoutMs: 60_000 });
  let turnCountsFrom = Infinity;
  const drain = { ...IDLE, noteWrite: () => void (turnCountsFrom = performance.now()) };
  const machine = new Machine(t, fixture, "web1", { open: () => drain, begin: async () => true });
  const healthy = Object.assign(new ManualCheck(), { isUp: false, withinMs: 6_000 });
  await fixture.client.put(KEY, "<crash>");
  machine.start({ healthy, drain: ["shop"], drainDelayMs: 0 });
  await until(() => machine.log.some((line) => line.includes("will be tried again")));
  // Each retry begins the check again. This limit is longer than any pause, as the default is.
  healthy.withinMs = 3_600_000;
  // The fourth try comes after 7 s, when the verdict is due.
  await until(() => machine.read("reloads").startsWith("<crash>".repeat(4)));
  const repairedAt = performance.now();
  await fixture.client.put(KEY, "<good>");
  await until(() => machine.read("reloads").endsWith("<good>"));
  assert.ok(turnCountsFrom < repairedAt);
});

for (const broken of ["the entry with drain", "another entry"]) {
  test(`a refused turn does not hide that the check of ${broken} has failed`, async (t) => {
    const { fixture } = await startFixture(t, {}, { timeoutMs: 60_000 });
    const isUp = broken === "another entry";
    let tries = 0;
    const begin: Drainer["begin"] = async (_drains, { hasFailed }) => {
      if (hasFailed) return true;
      tries++;
      throw new Error("the store is full");
    };
    const machine = new Machine(t, fixture, "web1", { open: () => IDLE, begin });
    for (const key of [KEY, "other"]) await fixture.client.put(key, "<repair>");
    const check = (isUp: boolean) => Object.assign(new ManualCheck(), { isUp, withinMs: 2_500 });
    const [own, other] = [check(isUp), check(!isUp)];
    machine.start(
      { healthy: own, drain: ["shop"], drainDelayMs: 0 },
      { healthy: other, key: "other", target: "other" },
    );
    await until(() => tries > 0 && own.runs > 0);
    // A check that began again at a retry would now wait for longer than any pause.
    for (const one of [own, other]) one.withinMs = 3_600_000;
    await until(() => machine.read("reloads") === "<repair>");
  });
}

test("a machine that waits for its turn follows its program's health, and reports none", async (t) => {
  const { fixture } = await startFixture(t, {}, { timeoutMs: 60_000 });
  let hasFailed: boolean | undefined;
  let isRefused = false;
  const begin: Drainer["begin"] = async (_drains, reload) => {
    if (isRefused) throw new Error("may not drain");
    hasFailed = reload.hasFailed;
    return false;
  };
  let isDrained = false;
  const drain = { ...IDLE, notePassing: () => void (isDrained = false) };
  const machine = new Machine(t, fixture, "web1", { open: () => drain, begin });
  const healthy = new ManualCheck();
  await fixture.client.put(KEY, "1");
  machine.start({ healthy, drain: ["shop"], drainDelayMs: 0, report: true });
  await until(() => hasFailed === false && healthy.runs > 0);
  // The drain is that of an earlier agent.
  isDrained = true;
  for (const isUp of [false, true]) {
    healthy.isUp = isUp;
    await until(() => hasFailed === !isUp);
  }
  assert.deepEqual([machine.reports, isDrained], [["behind"], true]);
  isRefused = true;
  await until(() => !isDrained);
});

test("steady changes let a program pass after its reload has failed for a long time", async (t) => {
  const { fixture } = await startFixture(t, {}, { timeoutMs: 60_000 });
  let hasPassed = false;
  const drain = { ...IDLE, notePassing: () => void (hasPassed = true) };
  const machine = new Machine(t, fixture, "web1", { open: () => drain, begin: async () => true });
  const slow = { isUp: false, intervalMs: 250, passes: 5, withinMs: 2_000 };
  const healthy = Object.assign(new ManualCheck(), slow);
  machine.start({ healthy, drain: ["shop"], drainDelayMs: 0, timeoutMs: 1_000 });
  // The wait for the verdict ends after `within` and one restart, which are 5 s together.
  let value = 0;
  for (; value < 70; await sleep(100)) await fixture.client.put(KEY, `<crash ${++value}>`);
  healthy.isUp = true;
  for (; value < 400 && !hasPassed; await sleep(100)) await fixture.client.put(KEY, `<${++value}>`);
  assert.ok(hasPassed);
});

test("a reload that keeps timing out holds back no repair, though one check never decides", async (t) => {
  const { fixture } = await startFixture(t, {}, { timeoutMs: 60_000 });
  const machine = new Machine(t, fixture, "web1", { open: () => IDLE, begin: async () => true });
  const reload = ["sh", "-c", "cat out >> reloads; ! grep -q hang out || exec sleep 60"];
  const entry = { reload, timeoutMs: 300, drain: ["shop"], drainDelayMs: 0 };
  const down = (withinMs: number) => Object.assign(new ManualCheck(), { isUp: false, withinMs });
  await fixture.client.put(KEY, "<hang>");
  await fixture.client.put("other", "1");
  // Each failure of the first check repeats the reload, which begins the second check again.
  machine.start(
    { ...entry, healthy: down(100) },
    { ...entry, healthy: down(2_000), key: "other", target: "other" },
  );
  // Eight tries take more than 3 s, so the verdict is due.
  await until(() => machine.read("reloads").startsWith("<hang>".repeat(8)));
  await fixture.client.put(KEY, "<good>");
  await until(() => machine.read("reloads").endsWith("<good>"));
});
