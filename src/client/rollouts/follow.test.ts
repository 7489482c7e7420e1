import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { startFixture } from "../../../test/lib/clients/fixture.ts";
import { until } from "../../../test/lib/until.ts";
import { textToBytes } from "../../common/base/index.ts";
import { sleep } from "../../common/timers/index.ts";
import { useVirtualTime } from "../../common/timers/testkit.ts";
import type { TestOptions } from "../../server/embedded/index.ts";
import { fail } from "../../wire/proto/index.ts";
import { kv, lease, StatusError } from "../core/index.ts";
import { keepAlive } from "../recipes/index.ts";
import { followRollout, Reporter, stateOf } from "./index.ts";

const SHOP = { prefix: "shop/" };

async function start(t: TestContext, options?: TestOptions) {
  useVirtualTime(t);
  const user = options?.users && { user: { name: "root", password: "pw" } };
  const { server, fixture } = await startFixture(t, options, user);
  const { client, rpc } = fixture;
  const errors: string[] = [];
  await client.put("shop/a", "1");
  const machine = (name: string, through = rpc) => {
    const onError = ({ message }: Error): void => void errors.push(message);
    const reporter = new Reporter(through, { machine: name, ttlSeconds: 60, onError });
    t.after(() => reporter.close({ withdraw: false }));
    const catchUp = async (sameHistory?: AbortSignal): Promise<void> => {
      const keys = [stateOf(SHOP, await client.range(SHOP).toArray())];
      reporter.set({ name: "file", keys }, sameHistory);
    };
    return { reporter, catchUp };
  };
  const follow = (name = "shop", { min = 1, waitMs = 0 } = {}) =>
    followRollout(rpc, { name, min, waitMs, timeoutMs: 5000 });
  const listed = async (name?: string): Promise<string> =>
    (await follow(name)).rows
      .map((row) => `${row.machine} ${row.state} ${row.reason}`.trim())
      .join();
  const arrives = async (min = 1): Promise<void> =>
    assert.equal((await follow("shop", { min, waitMs: 30_000 })).isComplete, true);
  const report = async () => (await client.range({ prefix: "rollout-reports/" }).toArray())[0];
  return { server, fixture, client, errors, machine, follow, listed, arrives, report };
}

test("a machine is behind after a put and after a delete, also once they are compacted", async (t) => {
  const { client, machine, listed, arrives, fixture } = await start(t);
  const { catchUp } = machine("m1");
  await client.put("shop/b", "1");
  await catchUp();
  await arrives();
  await client.delete("shop/a");
  await fixture.ctl(`compaction ${await fixture.revision()}`);
  assert.equal(await listed(), 'm1 behind still has a deleted key of "shop/"');
  await catchUp();
  await arrives();
  const { revision } = await client.put("shop/b", "1");
  assert.equal(await listed(), `m1 behind has "shop/" of revision 3, not ${revision}`);
});

test("two living reporters of one machine and file cause a warning", async (t) => {
  const { machine, follow, client } = await start(t);
  for (const name of ["m1", "m1", "m2"]) {
    const keys = [stateOf(SHOP, await client.range(SHOP).toArray())];
    const { reporter } = machine(name);
    for (const file of ["/etc/a", "program"]) reporter.set({ name: file, keys });
  }
  const { isComplete, warnings } = await follow("shop", { min: 3, waitMs: 30_000 });
  assert.ok(isComplete);
  assert.deepEqual(warnings, ["m1 reports on /etc/a 2 times: two agents must not write one file"]);
});

test("a name finds the files that follow it, its folder, or a prefix around it", async (t) => {
  const { machine, follow, report } = await start(t);
  const { reporter } = machine("m1");
  const all = { exact: "shop/a", inner: "shop/db/", near: "shopping/", whole: "shop/" };
  for (const [name, prefix] of Object.entries(all))
    reporter.set({ name, keys: [{ prefix, isExact: name === "exact" }] });
  await until(report);
  const found = async (name: string) => (await follow(name)).rows.map((row) => row.name).join();
  assert.equal(await found("shop"), "exact,inner,whole");
  assert.equal(await found("shop/a"), "exact,whole");
  assert.equal(await found("shop/ab"), "whole");
  assert.equal(await found("shop/db/host"), "inner,whole");
  assert.equal(await found("other"), "");
});

test("machines of one name count separately, and too few are no success", async (t) => {
  const { machine, follow, arrives } = await start(t);
  assert.equal((await follow()).isComplete, false);
  const [first, second] = [machine("m"), machine("m")];
  await Promise.all([first.catchUp(), second.catchUp()]);
  await arrives(2);
  await second.reporter.close();
  const { isComplete, machines } = await follow("shop", { min: 2 });
  assert.deepEqual({ isComplete, machines }, { isComplete: false, machines: 1 });
});

test("a change of many files does not go through all of them for each", async (t) => {
  const { machine, report } = await start(t);
  const { reporter } = machine("m1");
  const names = Array.from({ length: 100 }, (_, i) => `file${i}`);
  const keys = t.mock.fn(() => [SHOP]);
  const setAll = (): void => {
    const { signal } = new AbortController();
    for (const name of names) {
      reporter.set(Object.defineProperty({ name, keys: [] }, "keys", { get: keys }), signal);
    }
  };
  setAll();
  await until(report);
  await sleep(100);
  keys.mock.resetCalls();
  setAll();
  assert.ok(keys.mock.callCount() <= 5 * names.length, `${keys.mock.callCount()} reads`);
});

test("nobody asks for the lease of a machine that is behind", async (t) => {
  const { fixture, client, machine, follow, arrives } = await start(t);
  await machine("m1").catchUp();
  await arrives();
  await client.put("shop/a", "2");
  const { mock } = t.mock.method(fixture.rpc, "call");
  await follow("shop", { waitMs: 500 });
  const asked = mock.calls.filter((call) => call.arguments[0] === lease.timeToLive);
  assert.equal(asked.length, 0);
});

test("a report that a restore brings back does not count while its machine is silent", async (t) => {
  const { server, client, machine, listed, arrives } = await start(t);
  const { reporter, catchUp } = machine("m1");
  await catchUp();
  await arrives();
  const snapshot = await server.snapshot();
  await client.put("shop/a", "2");
  await catchUp();
  await arrives();
  await reporter.close({ withdraw: false });
  await server.restore(snapshot, { bumpRevision: 0, newClusterId: false });
  assert.match(await listed(), /^m1 behind has not renewed its lease/);
});

for (const name of ["compacted", "futureRev"] as const) {
  test(`a reading that fails with ${name} begins again`, async (t) => {
    const { fixture, machine, arrives, report } = await start(t);
    await machine("m1").catchUp();
    await until(report);
    const call = fixture.rpc.call.bind(fixture.rpc);
    const failures = [new StatusError(fail(name).code, fail(name).message)];
    t.mock.method(fixture.rpc, "call", (...args: Parameters<typeof call>) =>
      args[0] === kv.range && failures.length > 0 ? Promise.reject(failures.pop()) : call(...args),
    );
    await arrives();
    assert.deepEqual(failures, []);
  });
}

test("a machine that has reported and then falls silent stops counting", async (t) => {
  const { server, machine, follow, report } = await start(t);
  const [early, late] = [machine("early"), machine("late")];
  const following = follow("shop", { min: 2, waitMs: 5000 });
  await sleep(500);
  await early.catchUp();
  await until(report);
  await early.reporter.close({ withdraw: false });
  await server.clock.advance(31_000);
  await late.catchUp();
  const { isComplete, rows } = await following;
  assert.deepEqual([isComplete, ...rows.map(({ state }) => state)], [false, "behind", "current"]);
});

test("a process that is killed and started again counts once, under any name", async (t) => {
  const { client, machine, follow, report } = await start(t);
  for (const newName of ["m", "other"]) {
    const following = follow("shop", { min: 2, waitMs: 20_000 });
    const killed = machine("m");
    await sleep(500);
    await killed.catchUp();
    await until(report);
    // The command sees the report and several renewals.
    await sleep(6000);
    await killed.reporter.close({ withdraw: false });
    const restarted = machine(newName);
    await restarted.catchUp();
    const { isComplete, rows } = await following;
    const states = rows.map(({ state }) => state).toSorted();
    assert.deepEqual([isComplete, ...states], [false, "behind", "current"]);
    await restarted.reporter.close();
    await client.delete((await report())!.key);
  }
});

test("machines that join one after the other make up the minimum", async (t) => {
  const { machine, follow } = await start(t);
  const following = follow("shop", { min: 3, waitMs: 30_000 });
  for (const name of ["m1", "m2", "m2"]) {
    await sleep(3000);
    await machine(name).catchUp();
  }
  assert.equal((await following).isComplete, true);
});

test("a failed machine that stops is no success until it is current, but one that is behind is", async (t) => {
  const { machine, follow, arrives } = await start(t);
  await machine("m1").catchUp();
  await arrives();
  const leave = async (failure: string | undefined): Promise<void> => {
    const { reporter } = machine("m2");
    reporter.set({ name: "file", keys: [SHOP], failure });
    await sleep(3000);
    await reporter.close();
  };
  const followAfter = async (events: Promise<void>) => {
    await sleep(1500);
    const [rollout] = await Promise.all([follow("shop", { waitMs: 20_000 }), events]);
    return [rollout.isComplete, ...rollout.rows.map(({ reason }) => reason), ...rollout.warnings];
  };
  assert.deepEqual(await followAfter(leave("check")), [false, "", "check; no longer reports"]);
  const warning = "m2 was not current, and no longer reports";
  assert.deepEqual(await followAfter(leave(undefined)), [true, "", warning]);
  const recovery = leave("check")
    .then(() => sleep(5000))
    .then(() => machine("m2").catchUp());
  assert.deepEqual(await followAfter(recovery), [true, "", ""]);
});

test("another program can report, also on a lease with a negative id", async (t) => {
  const { fixture, listed, client } = await start(t);
  const { modRevision } = (await client.get("shop/a"))!;
  const Keys = [{ Key: "shop/a", Revision: modRevision, Count: 1 }];
  const value = textToBytes(JSON.stringify({ Version: 1, Files: [{ Name: "f", Keys }] }));
  const { ID } = await fixture.rpc.call(lease.grant, { ID: -5n, TTL: 9 });
  await fixture.rpc.call(kv.put, { key: textToBytes("rollout-reports/own/1"), value, lease: ID });
  void Array.fromAsync(keepAlive(fixture.rpc, ID, { signal: t.signal }));
  assert.equal(await listed(), "own current");
});

test("a state from before a restore is not reported for another value of its revision", async (t) => {
  const { server, client, machine, listed, arrives, report } = await start(t);
  const { catchUp } = machine("m1");
  const stream = new AbortController();
  await catchUp(stream.signal);
  await arrives();
  const snapshot = await server.snapshot();
  await client.put("shop/a", "lost");
  await catchUp(stream.signal);
  await arrives();
  stream.abort();
  await server.restore(snapshot, { bumpRevision: 0, newClusterId: false });
  await client.put("shop/a", "new");
  await until(async () => (await report())!.version === 2);
  assert.equal(await listed(), 'm1 behind has not confirmed "shop/" yet');
  await catchUp();
  await arrives();
});

test("a change costs one write, a burst a few, and an outage none", async (t) => {
  const { server, client, machine, arrives, report } = await start(t);
  const { catchUp } = machine("m1");
  const stream = new AbortController();
  await catchUp(stream.signal);
  await arrives();
  stream.abort();
  await server.kill();
  await server.restart();
  await arrives();
  await catchUp();
  await sleep(2000);
  assert.equal((await report())!.version, 1);
  for (let i = 0; i < 100; i++) {
    await client.put("shop/a", `${i}`);
    await catchUp();
    await sleep(50);
  }
  await arrives();
  const { version } = (await report())!;
  assert.ok(version <= 7, `${version} writes`);
  await sleep(5000);
  await client.put("shop/a", "last");
  await catchUp();
  await arrives();
  assert.equal((await report())!.version, version + 1);
});

test("a report returns after its lease was lost, and ends with its last file", async (t) => {
  const { server, machine, arrives, report } = await start(t);
  const { reporter, catchUp } = machine("m1");
  await catchUp();
  await arrives();
  const { lease } = (await report())!;
  await server.clock.advance(61_000);
  await until(async () => ((await report())?.lease ?? lease) !== lease);
  reporter.delete("file");
  await until(async () => (await report()) === undefined);
  await catchUp();
  await arrives();
});

test("a machine needs only its own folder of reports, and says so once if it lacks it", async (t) => {
  const m1 = { password: "pw", readWrite: ["rollout-reports/m1/"] };
  const { fixture, machine, listed, errors } = await start(t, { users: { root: "pw", m1 } });
  const { rpc } = fixture.as("m1");
  const [own, other] = [machine("m1", rpc), machine("m2", rpc)];
  await Promise.all([own.catchUp(), other.catchUp()]);
  await until(() => other.reporter.isRefused);
  await sleep(6000);
  assert.equal(await listed(), "m1 current");
  assert.deepEqual(errors, ["etcdserver: permission denied"]);
});

test("quordctl rollout names what has failed, and prints a report's texts as text", async (t) => {
  const { fixture, client, machine, arrives, report } = await start(t);
  const { reporter, catchUp } = machine("m1");
  await catchUp();
  await arrives();
  assert.deepEqual(await fixture.ctl("rollout shop/"), {
    status: 0,
    out: "m1  current  file\n",
    err: "",
  });
  reporter.set({ name: "file", keys: [SHOP], failure: "no\n\x1b[2J" });
  await until(async () => (await report())!.version === 2);
  await client.put("rollout-reports/x", "{}");
  assert.deepEqual(await fixture.ctl("rollout shop/ --min 2"), {
    status: 1,
    out: "m1  failed   file  (no\\n\\x1b[2J)\n",
    err:
      'Warning: "rollout-reports/x" is no report on a lease\n' +
      "Error: not current: m1; machines that report: 1, --min: 2\n",
  });
  const { complete, reports } = JSON.parse((await fixture.ctl("rollout shop/ -w json")).out);
  assert.deepEqual(
    [complete, reports[0].state, reports[0].reason],
    [false, "failed", "no\n\x1b[2J"],
  );
});
