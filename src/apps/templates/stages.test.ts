import assert from "node:assert/strict";
import { describe, test, type TestContext } from "node:test";
import { startFixture } from "../../../test/lib/clients/fixture.ts";
import { until } from "../../../test/lib/until.ts";
import { fileKeyOf, recordKeyOf } from "../../client/rollouts/index.ts";
import { KEY, Machine, manualCheck, openStage } from "./machine-testkit.ts";

const DOWN = { summary: "status 503", details: "status 503: a secret" };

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
    await (await openStage(fixture, "4", "s2")).name("web1");
    await web1.says("staged s2");
    await client.delete(KEY);
    await web1.says('the key "shop/app" does not exist');
    assert.equal(web1.read("reloads"), "1234");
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
    const repair = await openStage(fixture, "2", "s2");
    await web1.says("reload: exit status 1");
    await repair.name("web1");
    assert.deepEqual(await web1.says("staged s2"), ["behind", "staged s2"]);
  });

  test("a staged file that is missing or changed fails, and the present file stays", async (t) => {
    const { fixture, client, web1 } = await setUp(t);
    web1.start();
    await web1.says("key");
    const stage = await openStage(fixture, "2");
    await client.delete(fileKeyOf(KEY));
    await stage.name("web1");
    await web1.says(/^staged s1, the key "rollout-stages\/shop\/app\/file" does not exist/);
    await client.put(fileKeyOf(KEY), "3");
    await web1.says(/^staged s1, .* differs/);
    await client.put(fileKeyOf(KEY), "2");
    await web1.says("staged s1");
    assert.equal(web1.read("reloads"), "12");
  });

  test("a record of another kind names no machine", async (t) => {
    const { client, web1 } = await setUp(t);
    await client.put(recordKeyOf(KEY), '{"Version":2}');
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
    assert.match(running.problem!, /grant .* "rollout-stages\/shop\/app\/"/);
    await root.client.put(KEY, "2");
    await until(() => web1.read("out") === "2");
    await (await openStage(root, "3")).name("web1");
    await root.ctl("role grant-permission app read rollout-stages/shop/app/ --prefix");
    await web1.says("staged s1");
    assert.equal(running.problem, undefined);
    assert.equal(web1.log.filter((line) => line.includes("rollout-stages/shop/app/")).length, 1);
    await root.ctl("role revoke-permission app rollout-stages/shop/app/ --prefix");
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
  test("a file is behind until a check passes that began after its reload", async (t) => {
    const [{ client, web1 }, { healthy, wait }] = [await setUp(t), manualCheck()];
    web1.write("out", "1");
    const running = web1.start({ healthy, stages: false, report: true });
    const first = await wait(1);
    first();
    await web1.says("key");
    await client.put(KEY, "2");
    const second = await wait(2);
    first();
    assert.deepEqual([await web1.says("behind"), web1.read("reloads")], [["behind"], "2"]);
    second(DOWN);
    second();
    assert.deepEqual(await web1.says("key"), ["key"]);
    second(DOWN);
    await web1.says("key, healthy: no longer passes: status 503");
    assert.match(running.problem!, /healthy/);
    assert.match(web1.log.at(-1)!, /a secret/);
    second();
    await web1.says("key");
    assert.equal(running.problem, undefined);
  });

  test("a staged file that does not become healthy fails, and the return does not", async (t) => {
    const [{ fixture, web1 }, { healthy, wait }] = [await setUp(t), manualCheck()];
    const limited = { ...healthy };
    web1.write("out", "1");
    web1.start({ healthy: limited });
    (await wait(1))();
    await web1.says("key");
    const stage = await openStage(fixture, "2");
    limited.withinMs = 1;
    await stage.name("web1");
    (await wait(2))(DOWN);
    await web1.says("staged s1, healthy: has not passed within 1ms: status 503");
    limited.withinMs = Infinity;
    await stage.giveBack("web1");
    (await wait(3))();
    assert.deepEqual(await web1.says("key, returned s1"), ["behind", "key, returned s1"]);
  });

  test("a wait for health does not delay the way back", async (t) => {
    const [{ fixture, web1 }, { healthy, wait }] = [await setUp(t), manualCheck()];
    const stage = await openStage(fixture, "2");
    await stage.name("web1");
    web1.start({ healthy });
    await until(() => web1.read("reloads") === "2");
    await stage.giveBack("web1");
    await until(() => web1.read("reloads") === "21");
    (await wait(1))();
    assert.deepEqual(web1.reports, ["behind"]);
  });

  test("a restart keeps the staged file, and the commit needs no new wait", async (t) => {
    const [{ fixture, client, web1 }, { healthy, wait, waits }] = [await setUp(t), manualCheck()];
    await (await openStage(fixture, "2")).name("web1");
    web1.write("out", "2");
    web1.start({ healthy });
    const pass = await wait(1);
    assert.deepEqual(web1.reports, ["behind"]);
    pass();
    await web1.says("staged s1");
    await client.put(KEY, "2");
    assert.deepEqual(await web1.says("key"), ["key"]);
    assert.deepEqual([web1.read("checks"), web1.read("reloads"), waits.length], ["", "", 1]);
  });

  test("a reload for another file begins the wait again", async (t) => {
    const [{ client, web1 }, { healthy, wait }] = [await setUp(t), manualCheck()];
    await client.put("other", "1");
    for (const name of ["out", "second"]) web1.write(name, "1");
    web1.start({ healthy }, { key: "other", target: "second", stages: false });
    (await wait(1))();
    await web1.says("key");
    await client.put("other", "2");
    (await wait(2))();
    assert.deepEqual(await web1.says("key"), ["behind", "key"]);
  });

  test("without a reload, the wait begins with the write", async (t) => {
    const [{ client, web1 }, { healthy, wait }] = [await setUp(t), manualCheck()];
    web1.write("out", "1");
    web1.start({ healthy, reload: undefined });
    (await wait(1))();
    await web1.says("key");
    await client.put(KEY, "2");
    (await wait(2))();
    assert.deepEqual(await web1.says("key"), ["behind", "key"]);
  });
});
