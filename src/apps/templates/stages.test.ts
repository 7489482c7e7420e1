import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { existsSync, globSync, rmSync } from "node:fs";
import { join } from "node:path";
import { describe, test, type TestContext } from "node:test";
import { startFixture } from "../../../test/lib/clients/fixture.ts";
import { until } from "../../../test/lib/until.ts";
import { recordKeyOf } from "../../client/rollouts/index.ts";
import { DOWN, KEY, Machine, ManualCheck, openStage } from "./machine-testkit.ts";

async function setUp(t: TestContext, value = "1") {
  const { fixture } = await startFixture(t, {}, { timeoutMs: 60_000 });
  await fixture.client.put(KEY, value);
  return { fixture, client: fixture.client, web1: new Machine(t, fixture) };
}

describe("stages", { concurrency: 4 }, () => {
  test("only a named machine gets the staged file, and the commit is no news to it", async (t) => {
    const { fixture, client, web1 } = await setUp(t);
    const web2 = new Machine(t, fixture, "web2");
    for (const machine of [web1, web2]) machine.start();
    for (const machine of [web1, web2]) await machine.says("key");
    await (await openStage(fixture, "2")).name("web1");
    assert.deepEqual(await web1.says("staged s1"), ["behind", "staged s1"]);
    assert.deepEqual([web1.read("out"), web2.read("out")], ["2", "1"]);
    await client.put(KEY, "2");
    assert.deepEqual(await web1.says("key"), ["key"]);
    await until(() => web2.read("reloads") === "12");
    assert.deepEqual([web1.read("checks"), web1.read("reloads")], ["12", "12"]);
  });

  test("a put ends the stage, and a delete is the failure of a missing key", async (t) => {
    const { fixture, client, web1 } = await setUp(t);
    web1.start();
    await web1.says("key");
    await (await openStage(fixture, "2")).name("web1");
    await web1.says("staged s1");
    await client.put(KEY, "3");
    assert.deepEqual(await web1.says("key"), ["behind", "key"]);
    await (await openStage(fixture, "4", { id: "s2" })).name("web1");
    await web1.says("staged s2");
    await client.delete(KEY);
    await web1.says('the key "shop/app" does not exist');
    // The stage has ended, so the file of the key's last value returns.
    await until(() => web1.read("reloads") === "12343");
    assert.equal(web1.read("out"), "3");
  });

  test("a machine whose check has refused the staged file returns without a reload", async (t) => {
    const { fixture, web1 } = await setUp(t);
    web1.start();
    await web1.says("key");
    const stage = await openStage(fixture, "bad");
    await stage.name("web1");
    await until(() => web1.read("checks").startsWith("1badbad"));
    await stage.giveBack("web1");
    const reports = ["behind", "staged s1, check: exit status 1", "key, returned s1"];
    assert.deepEqual(await web1.says("key, returned s1"), reports);
    assert.equal(web1.read("reloads"), "1");
  });

  test("the failed reload of a staged file is not reported with the return", async (t) => {
    const { fixture, web1 } = await setUp(t);
    web1.start();
    await web1.says("key");
    const stage = await openStage(fixture, "crash");
    await stage.name("web1");
    await web1.says("staged s1, reload: exit status 1");
    await stage.giveBack("web1");
    assert.deepEqual(await web1.says("key, returned s1"), ["behind", "key, returned s1"]);
  });

  test("a repair is not blamed for the reload that it repairs, unless it is the same", async (t) => {
    const { fixture, web1 } = await setUp(t, "crash");
    web1.start();
    await web1.says("reload: exit status 1");
    await (await openStage(fixture, "crash")).name("web1");
    await web1.says("staged s1, reload: exit status 1");
    const repair = await openStage(fixture, "2", { id: "s2" });
    await web1.says("reload: exit status 1");
    await repair.name("web1");
    assert.deepEqual(await web1.says("staged s2"), ["behind", "staged s2"]);
  });

  test("a staged file that is missing or changed fails, and the present file stays", async (t) => {
    const { fixture, client, web1 } = await setUp(t);
    web1.start();
    await web1.says("key");
    const stage = await openStage(fixture, "2");
    await client.delete(`rollout-values/${KEY}`);
    await stage.name("web1");
    await web1.says(/^staged s1, the key "rollout-values\/shop\/app" does not exist/);
    await client.put(`rollout-values/${KEY}`, "3");
    await web1.says(/^staged s1, .* differs/);
    assert.equal(web1.read("reloads"), "1");
  });

  test("a stage that release 1.4.0 has stored is followed", async (t) => {
    const { client, web1 } = await setUp(t);
    const [key] = await client.range({ prefix: KEY }).toArray();
    const record = {
      Version: 1,
      Id: "s1",
      Base: key!.modRevision,
      Opened: "2026-01-01T00:00:00.000Z",
      Sha256: createHash("sha256").update("2").digest("hex"),
      Batches: [["web1"]],
      Returned: [],
      Skipped: [],
      Owner: "o",
      Pace: { Batch: "1", HoldMs: 0, WaitMs: 0 },
    };
    await client.put(`rollout-stages/${KEY}/file`, "2");
    await client.put(`rollout-stages/${KEY}/stage`, JSON.stringify(record));
    web1.start();
    await web1.says("staged s1, held");
    assert.equal(web1.read("out"), "2");
  });

  test("a template and its inputs are staged together, until a put of any of them", async (t) => {
    const { fixture, client, web1 } = await setUp(t, "a={{ keys.a }}");
    await client.put("shop/vars/a", "1");
    web1.start({ key: undefined, sourceKey: KEY, prefix: "shop/vars/" });
    await web1.says("key");
    const values = { [KEY]: "b={{ keys.b }}", "shop/vars/a": null, "shop/vars/b": "2" };
    await (await openStage(fixture, values)).name("web1");
    await web1.says("staged s1");
    await client.put("shop/vars/a", "3");
    await web1.says("key");
    await (await openStage(fixture, { [KEY]: "{{ oops" }, { id: "s2" })).name("web1");
    await web1.says("staged s2, the template cannot be rendered");
    assert.equal(web1.read("reloads"), "a=1b=2a=3");
  });

  test("a stage that deletes the key of a file has failed, and the file stays", async (t) => {
    const { fixture, web1 } = await setUp(t);
    web1.start();
    await web1.says("key");
    await (await openStage(fixture, { [KEY]: null })).name("web1");
    await web1.says('staged s1, the key "shop/app" does not exist');
    assert.equal(web1.read("out"), "1");
  });

  for (const stages of [true, false]) {
    test(`a group is never half staged, ${stages ? "with" : "without"} stages on all`, async (t) => {
      const { fixture, client, web1 } = await setUp(t);
      await client.put("shop/key", "a");
      const both = { group: "tls", reload: ["sh", "-c", "cat out second >> reloads"] };
      web1.start(both, { ...both, key: "shop/key", target: "second", stages });
      await web1.says("key");
      await (await openStage(fixture, { [KEY]: "2", "shop/key": "b" })).name("web1");
      await web1.says(stages ? "staged s1" : /^staged s1, the stage also changes .*second/);
      await client.put("shop/key", "c");
      await web1.says("key");
      assert.equal(web1.read("reloads"), stages ? "1a2b1c" : "1a1c");
    });
  }

  test("a record of another kind names no machine", async (t) => {
    const { client, web1 } = await setUp(t);
    await client.put(recordKeyOf(KEY), '{"Version":3}');
    web1.start();
    await web1.says("key");
  });

  test("one rendering and a dry run follow the stage", async (t) => {
    const { fixture, web1 } = await setUp(t);
    await (await openStage(fixture, "2")).name("web1");
    assert.match(await web1.once({ isDryRun: true }), /^\+2$/m);
    const web2 = new Machine(t, fixture, "web2");
    for (const machine of [web1, web2]) await machine.once();
    assert.deepEqual([web1.read("out"), web2.read("out")], ["2", "1"]);
  });

  test("a machine that may not read the stage follows the key until it may", async (t) => {
    const users = { root: "pw", app: { password: "pw", read: ["shop/"] } };
    const { fixture } = await startFixture(t, { users }, { timeoutMs: 60_000 });
    const [root, web1] = [fixture.as("root"), new Machine(t, fixture.as("app"))];
    await root.client.put(KEY, "1");
    const running = web1.start();
    await web1.says("key, takes no stages");
    assert.match(running.problem!, /grant .* "rollout-stages\/shop\/app\/stage"/);
    await root.client.put(KEY, "2");
    await until(() => web1.read("out") === "2");
    await (await openStage(root, "3")).name("web1");
    await root.ctl("role grant-permission app read rollout-stages/shop/ --prefix");
    await web1.says(/^staged s1, may not read .* "rollout-values\/shop\/app"/);
    await root.ctl("role grant-permission app read rollout-values/shop/ --prefix");
    await web1.says("staged s1");
    assert.equal(running.problem, undefined);
    assert.match(web1.log.join(), /takes no stages.*takes stages again/s);
    await root.ctl("role revoke-permission app rollout-stages/shop/ --prefix");
    await root.client.put(KEY, "4");
    await web1.says("key, takes no stages");
    assert.equal(web1.read("out"), "4");
  });

  test("in an outage a machine keeps the staged file and its report", async (t) => {
    const { server, fixture } = await startFixture(t);
    await fixture.client.put(KEY, "1");
    await (await openStage(fixture, "2")).name("web1");
    const web1 = new Machine(t, fixture);
    const running = web1.start();
    await web1.says("staged s1");
    await server.close();
    await until(() => running.problem?.includes("cannot read"));
    assert.deepEqual([await web1.says("staged s1"), web1.read("reloads")], [[], "2"]);
  });
});

describe("healthy", { concurrency: 4 }, () => {
  test("a file is behind until a check passes after its reload", async (t) => {
    const [{ client, web1 }, healthy] = [await setUp(t), new ManualCheck()];
    web1.write("out", "1");
    const reload = ["sh", "-c", "touch begun; until test -e go; do sleep 0.02; done"];
    const running = web1.start({ healthy, reload, stages: false, report: true });
    await web1.says("key");
    await client.put(KEY, "2");
    await until(() => existsSync(join(web1.dir, "begun")));
    healthy.isUp = false;
    web1.write("go", "");
    await healthy.goesOn();
    assert.deepEqual(await web1.says("behind"), ["behind"]);
    healthy.isUp = true;
    assert.deepEqual(await web1.says("key"), ["key"]);
    healthy.isUp = false;
    await web1.says("key, healthy: no longer passes: status 503");
    assert.match(running.problem!, /healthy/);
    assert.match(web1.log.at(-1)!, /a secret/);
    healthy.isUp = true;
    await web1.says("key");
    assert.equal(running.problem, undefined);
  });

  test("a staged file that does not become healthy fails, and the return does not", async (t) => {
    const [{ fixture, web1 }, healthy] = [await setUp(t), new ManualCheck()];
    healthy.run = async () => (web1.read("out") === "2" ? DOWN : undefined);
    web1.start({ healthy });
    await web1.says("key");
    const stage = await openStage(fixture, "2");
    healthy.withinMs = 1;
    await stage.name("web1");
    await web1.says("staged s1, healthy: has not passed within 1ms: status 503");
    healthy.withinMs = Infinity;
    await stage.giveBack("web1");
    assert.deepEqual(await web1.says("key, returned s1"), ["behind", "key, returned s1"]);
  });

  test("a wait for health does not delay the way back", async (t) => {
    const [{ fixture, web1 }, healthy] = [await setUp(t), new ManualCheck()];
    const stage = await openStage(fixture, "2");
    await stage.name("web1");
    healthy.isUp = false;
    web1.start({ healthy });
    await until(() => web1.read("reloads") === "2");
    await stage.giveBack("web1");
    await until(() => web1.read("reloads") === "21");
    assert.deepEqual(web1.reports, ["behind"]);
  });

  test("a restart keeps the staged file, and the commit needs no new wait", async (t) => {
    const [{ fixture, client, web1 }, healthy] = [await setUp(t), new ManualCheck()];
    await (await openStage(fixture, "2")).name("web1");
    web1.write("out", "2");
    web1.start({ healthy });
    await web1.says("staged s1");
    await client.put(KEY, "2");
    assert.deepEqual(await web1.says("key"), ["key"]);
    assert.deepEqual([web1.read("checks"), web1.read("reloads")], ["", ""]);
  });

  test("a program that another file's reload restarts is waited for, and has not failed", async (t) => {
    const [{ client, web1 }, healthy] = [await setUp(t), new ManualCheck()];
    await client.put("other", "1");
    for (const name of ["out", "second"]) web1.write(name, "1");
    const running = web1.start({ healthy }, { key: "other", target: "second", stages: false });
    await web1.says("key");
    await client.put("other", "2");
    await until(() => running.reloads === 1);
    healthy.isUp = false;
    assert.deepEqual(await web1.says("behind"), ["behind"]);
    healthy.isUp = true;
    assert.deepEqual(await web1.says("key"), ["key"]);
  });

  test("a file without a check of its own is judged by that of its program", async (t) => {
    const [{ client, web1 }, healthy] = [await setUp(t), new ManualCheck()];
    await client.put("other", "1");
    web1.start({}, { key: "other", target: "second", healthy });
    await web1.says("key");
    healthy.isUp = false;
    await web1.says(/no longer passes/);
  });

  test("without a reload, the wait begins with the write", async (t) => {
    const [{ client, web1 }, healthy] = [await setUp(t), new ManualCheck()];
    web1.write("out", "1");
    healthy.failures = Infinity;
    web1.start({ healthy, reload: undefined });
    await web1.says("key");
    healthy.run = async () => (web1.read("out") === "2" && !healthy.isUp ? DOWN : undefined);
    healthy.isUp = false;
    await client.put(KEY, "2");
    assert.deepEqual(await web1.says("behind"), ["behind"]);
    healthy.isUp = true;
    await web1.says("key");
  });
});

describe("a reload that has timed out", { concurrency: 4 }, () => {
  const slow = { reload: ["sh", "-c", "cat out >> reloads; sleep 600"], timeoutMs: 1000 };

  test("is not repeated while the program starts, and counts once it is up", async (t) => {
    const [{ web1 }, healthy] = [await setUp(t), new ManualCheck()];
    healthy.isUp = false;
    const running = web1.start({ ...slow, check: undefined, healthy });
    await until(() => web1.log.join().includes("waiting for the program to start"));
    await healthy.goesOn();
    healthy.isUp = true;
    assert.deepEqual(await web1.says("key"), ["behind", "key"]);
    await until(() => running.reloads === 1);
    assert.deepEqual(
      [web1.read("reloads"), globSync(join(web1.dir, "state/targets/*/reload"))],
      ["1", []],
    );
  });

  test("has failed if the program was never down, and is repeated only when it fails", async (t) => {
    const [{ web1 }, healthy] = [await setUp(t), new ManualCheck()];
    web1.start({ ...slow, check: undefined, healthy });
    await web1.says(/reload: timed out after 1s/);
    const { runs } = healthy;
    await until(() => healthy.runs > runs + 400);
    assert.equal(web1.read("reloads"), "1");
    healthy.isUp = false;
    await until(() => web1.read("reloads") === "11");
  });

  test("puts no file in force while another check of its program is undecided", async (t) => {
    const [{ client, web1 }, healthy, other] = [
      await setUp(t),
      new ManualCheck(),
      new ManualCheck(),
    ];
    await client.put("other", "1");
    other.isUp = false;
    const second = { ...slow, check: undefined, key: "other", target: "second", healthy: other };
    web1.start({ ...slow, check: undefined, healthy }, second);
    await until(() => web1.log.join().includes("waiting for the program to start"));
    await Promise.all([healthy.goesOn(), other.goesOn()]);
    assert.deepEqual(web1.reports, ["behind"]);
    other.isUp = true;
    await web1.says("key");
  });
});

describe("evidence", { concurrency: 4 }, () => {
  /** The regular runs are so rare that only those of the hold can see anything. */
  async function held(t: TestContext) {
    const [{ fixture, client, web1 }, healthy] = [await setUp(t), new ManualCheck()];
    healthy.intervalMs = 3_600_000;
    await client.put("other", "1");
    const running = web1.start({ healthy }, { key: "other", target: "second", stages: false });
    await web1.says("key");
    const stage = await openStage(fixture, "2", { holdMs: 300 });
    await stage.name("web1");
    assert.deepEqual(await web1.says(/held/), ["behind", "staged s1", "staged s1, held"]);
    return { client, web1, healthy, stage, running };
  }

  test("one failed run begins the hold again, and fails nothing", async (t) => {
    const { web1, healthy } = await held(t);
    healthy.flaws = 1;
    await until(() => healthy.flaws === 0);
    assert.deepEqual(await web1.says(/held/), ["staged s1", "staged s1, held"]);
    assert.match(web1.log.join(), /the hold begins again/);
  });

  test("a failed run counts for each file that shares the check", async (t) => {
    const [{ fixture, client, web1 }, healthy] = [await setUp(t), new ManualCheck()];
    await client.put("other", "1");
    healthy.failures = Infinity;
    for (const name of ["out", "second"]) web1.write(name, "1");
    web1.start({ key: "other", target: "second", stages: false, healthy }, {});
    await (await openStage(fixture, "2", { holdMs: 300 })).name("web1");
    await web1.says(/held/);
    healthy.flaws = 1;
    await until(() => healthy.flaws === 0);
    assert.deepEqual(await web1.says(/held/), ["staged s1", "staged s1, held"]);
  });

  test("a question is answered only after a new run has passed", async (t) => {
    const { web1, healthy, stage } = await held(t);
    await stage.ask("a", "web1");
    assert.deepEqual(await web1.says(/answers a/), ["staged s1, answers a"]);
    healthy.isUp = false;
    await stage.ask("b", "web1");
    await healthy.goesOn();
    assert.deepEqual(await web1.says("staged s1"), ["staged s1"]);
  });

  test("the reload of another file changes nothing", async (t) => {
    const { client, web1, stage, running } = await held(t);
    const before = running.reloads;
    await client.put("other", "2");
    await until(() => running.reloads > before);
    await stage.ask("a", "web1");
    assert.deepEqual(await web1.says(/answers a/), ["staged s1, answers a"]);
  });

  test("an edited file gives no answer and has failed, until it is deleted", async (t) => {
    const { web1, stage } = await held(t);
    web1.write("out", "by hand");
    await stage.ask("a", "web1");
    const reports = await web1.says(/^staged s1, .*out was edited by somebody else/);
    assert.doesNotMatch(reports.join(), /answers/);
    assert.equal(web1.read("out"), "by hand");
    rmSync(join(web1.dir, "out"));
    await web1.says(/answers a/);
    assert.equal(web1.read("out"), "2");
  });
});
