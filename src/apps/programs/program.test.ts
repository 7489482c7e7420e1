import assert from "node:assert/strict";
import { once } from "node:events";
import { test, type TestContext } from "node:test";
import { Logger } from "../../common/observe/index.ts";
import { sleep } from "../../common/timers/index.ts";
import { useVirtualTime } from "../../common/timers/testkit.ts";
import type { HealthCheck } from "./health.ts";
import { Program } from "./program.ts";

const DOWN = { summary: "status 503", details: "status 503: busy" };
const STAGED = { assignment: { stage: "s1", kind: "staged" }, holdMs: 2_000 } as const;

/** A program without a command, whose files share the check of the first one. */
function programOf(t: TestContext, count: number, run: HealthCheck["run"]) {
  useVirtualTime(t);
  const healthy = { withinMs: 5_000, intervalMs: 1_000, failures: 2, passes: 2, run };
  const settings = Array.from({ length: count }, (_, at) => ({
    target: `site${at}.conf`,
    report: true,
    healthy: at === 0 ? healthy : undefined,
    isIntact: async () => true,
    onReloaded: async () => {},
  }));
  const program = new Program(settings, {
    drainer: undefined,
    logger: new Logger({ level: "fatal" }),
    signal: t.signal,
    masked: (output) => output,
    onChange() {},
    onReloadDue() {},
  });
  const { files } = program;
  const change = async (changed = files) => {
    program.takeWrites(changed.map((file) => ({ file, isPaced: false })));
    await program.reload(changed);
  };
  const states = () => files.map((file) => program.stateOf(file)!.kind);
  return { program, files, change, states };
}

test("ten files that share a check of one second pass, and are held, as soon as one", async (t) => {
  const { files, change, states } = programOf(t, 10, () => sleep(1_000).then(() => undefined));
  await change();
  await sleep(2_500);
  assert.deepEqual(new Set(states()), new Set(["passing"]));
  for (const { hold } of files) hold.follow(STAGED);
  await sleep(5_500);
  assert.deepEqual(new Set(states()), new Set(["passing"]));
  for (const { hold } of files) assert.deepEqual(hold.evidenceFor(STAGED), { heldMs: 2_000 });
});

test("a run that began before a file's reload counts only for the other files", async (t) => {
  const { files, change, states } = programOf(t, 2, () => sleep(1_000).then(() => undefined));
  await change();
  await sleep(500);
  await change(files.slice(1));
  await sleep(2_000);
  assert.deepEqual(states(), ["passing", "starting"]);
  await sleep(1_000);
  assert.deepEqual(states(), ["passing", "passing"]);
});

test("a run that waits for the old process does not use up the time of the new one", async (t) => {
  let hangs = true;
  const { change, states } = programOf(t, 2, async (signal) =>
    hangs ? once(signal, "abort").then(() => DOWN) : undefined,
  );
  await change();
  await sleep(500);
  hangs = false;
  await change();
  await sleep(1_500);
  assert.deepEqual(states(), ["passing", "passing"]);
});

test("a run that began before a question does not answer it", async (t) => {
  const { files, change } = programOf(t, 1, () => sleep(1_000).then(() => undefined));
  const { hold } = files[0]!;
  await change();
  hold.follow(STAGED);
  await sleep(5_500);
  hold.follow({ ...STAGED, ask: "a" });
  await sleep(950);
  assert.deepEqual(hold.evidenceFor(STAGED), { heldMs: 2_000 });
  await sleep(1_200);
  assert.deepEqual(hold.evidenceFor(STAGED), { heldMs: 2_000, answer: "a" });
});

for (const when of ["between two runs", "during a run"]) {
  test(`a machine that stands still ${when} begins its hold again`, async (t) => {
    let onRun = () => {};
    const { files, change } = programOf(t, 1, async () => void onRun());
    const { hold } = files[0]!;
    const demand = { ...STAGED, holdMs: 10_000 };
    const standStill = () => {
      const { now } = performance;
      performance.now = () => now() + 60_000;
      onRun = () => {};
    };
    await change();
    hold.follow(demand);
    await sleep(1_100);
    if (when === "during a run") onRun = standStill;
    else standStill();
    await sleep(2_000);
    assert.equal(hold.evidenceFor(demand), undefined);
    await sleep(10_000);
    assert.deepEqual(hold.evidenceFor(demand), { heldMs: 10_000 });
  });
}

test("a slow run does not count as a standstill", async (t) => {
  const { files, change } = programOf(t, 1, () => sleep(6_000).then(() => undefined));
  const { hold } = files[0]!;
  hold.follow(STAGED);
  await change([]);
  await sleep(13_000);
  assert.deepEqual(hold.evidenceFor(STAGED), { heldMs: 2_000 });
});

test("steady reloads for one file do not hide from another that the program is dead", async (t) => {
  let isUp = true;
  const { files, change, states } = programOf(t, 2, async () => (isUp ? undefined : DOWN));
  await change();
  await sleep(1_500);
  isUp = false;
  for (let second = 0; second < 8; second++) {
    await change(files.slice(1));
    await sleep(1_000);
  }
  assert.deepEqual(states(), ["failed", "starting"]);
});

test("the reloads for one file do not hasten the verdict on another", async (t) => {
  const { files, change, states } = programOf(t, 2, async () => undefined);
  await change();
  await sleep(100);
  await change(files.slice(1));
  await sleep(100);
  assert.deepEqual(states(), ["starting", "starting"]);
  await sleep(1_000);
  assert.equal(states()[0], "passing");
});

test("a check whose runs never agree fails with the cause of its last failed run", async (t) => {
  let isUp = true;
  const { program, files, change } = programOf(t, 1, async () => {
    isUp = !isUp;
    return isUp ? undefined : DOWN;
  });
  await change();
  await sleep(5_100);
  assert.deepEqual(program.stateOf(files[0]!), {
    kind: "failed",
    summary: "healthy: has not passed within 5s: status 503",
    details: "healthy: has not passed within 5s: status 503: busy",
  });
});
