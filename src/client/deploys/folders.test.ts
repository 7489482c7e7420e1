import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { until } from "../../../test/lib/until.ts";
import { textToBytes } from "../../common/base/index.ts";
import { kv } from "../core/index.ts";
import { noteOf } from "../rollouts/index.ts";
import type { Request } from "./index.ts";
import { type Hooks, isComplete, KEY, startStory } from "./stories.testkit.ts";

/** The keys `shop/a` and `shop/b` are `old`. `m1` follows the first, and `f1` and `f2` the folder. */
async function start(t: TestContext, options?: Parameters<typeof startStory>[2]) {
  const story = await startStory(t, 1, options);
  await story.client.put("shop/b", "old");
  await Promise.all(["f1", "f2"].map((name) => story.join(name, { follows: "shop/" })));
  const deploy = async (texts: Record<string, string>, more: Request = {}, hooks?: Hooks) => {
    const files = new Map(Object.entries(texts).map(([k, v]) => [`shop/${k}`, textToBytes(v)]));
    const deployment = story.command(hooks, undefined, "shop/");
    const plan = await deployment.plan({ files, pace: { holdMs: 500, batch: "100%" }, ...more });
    assert.equal(await deployment.refusalOf(plan), undefined);
    return deployment.run(plan);
  };
  const all = async (prefix: string) => story.client.range({ prefix }).toArray();
  return { ...story, deployKey: story.deploy, deploy, all };
}

test("puts, new keys, deletes and the note are one revision, and no machine has a mix", async (t) => {
  const { deploy, all, files, fixture, client } = await start(t);
  await client.put("shop/lock", "held", { lease: (await client.lease({ ttl: 600 })).id });
  await until(() => files().endsWith("held"));
  const outcome = await deploy({ a: "a2", c: "c2" }, { prunes: true, note: "4f2a" });
  assert.ok(outcome.kind === "committed" && isComplete(outcome));
  const pairs = (await all("shop/")).map((it) => [it.key, it.modRevision === outcome.revision]);
  assert.deepEqual(pairs, [
    ["shop/a", true],
    ["shop/c", true],
    ["shop/lock", false],
  ]);
  const folder = "old+old,old+old+held,a2+c2+held";
  assert.equal(files(), `old,a2 ${folder} ${folder}`);
  const read: Parameters<typeof noteOf>[0] = (request) => fixture.rpc.call(kv.range, request);
  assert.equal(await noteOf(read, "shop/b", outcome.revision), "4f2a");
  assert.equal(await noteOf(read, "shop/b", outcome.revision - 1), undefined);
  assert.deepEqual([await all("rollout-stages/"), await all("rollout-values/")], [[], []]);
});

test("a deployed key loses its lease, even if it has the wanted value already", async (t) => {
  const { deploy, client } = await start(t);
  const lease = await client.lease({ ttl: 600 });
  await client.put("shop/a", "old", { lease });
  assert.ok(isComplete(await deploy({ a: "old", b: "old" })));
  await lease.revoke();
  assert.equal((await client.get("shop/a"))?.text, "old");
});

test("a machine that follows no changed key is in no batch", async (t) => {
  const { deploy, lines } = await start(t);
  assert.ok(isComplete(await deploy({ a: "old", b: "b2" })));
  assert.deepEqual(lines, ["batch f1", "batch f2", "committed"]);
});

test("more changes than a flat transaction takes are still one revision", async (t) => {
  const { deploy, all } = await start(t);
  const texts = Object.fromEntries(Array.from({ length: 1000 }, (_, i) => [`n${i}`, "v"]));
  assert.ok(isComplete(await deploy(texts)));
  const pairs = await all("shop/n");
  assert.deepEqual([pairs.length, new Set(pairs.map((it) => it.modRevision)).size], [1000, 1]);
});

const RECORD = "a/.quord-executable-1/";

test("a change of the executable bit alone is tried by the machines, and needs no prune", async (t) => {
  const { deploy, lines, all, machines } = await start(t);
  assert.ok(isComplete(await deploy({ a: "old", [RECORD]: "" })));
  assert.deepEqual(lines, ["batch f1", "batch f2", "committed"]);
  assert.ok(isComplete(await deploy({ b: "old" })));
  assert.equal((await all(`shop/${RECORD}`)).length, 1, "the record stays with its file");
  assert.ok(isComplete(await deploy({ a: "old" })));
  assert.deepEqual(machines["f1"]!.files, ["old+old", "old+x+old", "old+old"]);
});

test("a prune deletes a record with its file, and keeps it with a kept or leased file", async (t) => {
  const { deploy, client, all } = await start(t);
  const lease = await client.lease({ ttl: 600 });
  for (const name of ["gone", "kept", "leased"]) {
    await client.put(`shop/${name}`, "v", name === "leased" ? { lease } : {});
    await client.put(`shop/${name}/.quord-executable-1/`, "");
  }
  await client.put("shop/stray/.quord-executable-1/", "");
  const keeps = (key: string): boolean => key === "shop/kept";
  assert.ok(isComplete(await deploy({ a: "old" }, { prunes: true, keeps })));
  assert.deepEqual(
    (await all("shop/")).map(({ key }) => key.slice("shop/".length)),
    ["a", "kept", "kept/.quord-executable-1/", "leased", "leased/.quord-executable-1/"],
  );
});

test("a record or a folder marker is no file that a machine with stages must have tried", async (t) => {
  const story = await startStory(t, 1);
  await story.join("plain", { follows: "shop/", takesStages: false });
  const texts = { [KEY]: "new", [`shop/${RECORD}`]: "", "shop/empty/": "" };
  const files = new Map(Object.entries(texts).map(([key, text]) => [key, textToBytes(text)]));
  const plan = await story.command({}, undefined, "shop/").plan({ files });
  assert.deepEqual([plan.batches, plan.unfollowed], [[["m1"]], []]);
});

test("the same files continue a stage, and other files or an overlapping name do not", async (t) => {
  const { deploy, deployKey, lines } = await start(t);
  await assert.rejects(deploy({ b: "b2" }, {}, { holding: (stop) => stop() }), /canceled/);
  await assert.rejects(deploy({ b: "b3" }), /stageOpen/);
  await assert.rejects(deploy({ b: "b2" }, { prunes: true }), /stageOpen/);
  await assert.rejects(deployKey("a2"), /stageOpen/);
  assert.ok(isComplete(await deploy({ b: "b2" })));
  assert.ok(isComplete(await deploy({ b: "b2" })));
  assert.deepEqual(lines, ["batch f1", "batch f2", "committed"]);
  await deployKey("a2", {}, { machines: ["m1"] });
  await assert.rejects(deploy({ b: "b3" }), /stageOpen/);
});

test("of a key's stage and its folder's that were planned at once, one is stored", async (t) => {
  const { command } = await start(t);
  const request = { files: new Map([[KEY, textToBytes("a2")]]), machines: ["m1"] };
  const [first, second] = [command(), command({}, undefined, "shop/")];
  const plans = await Promise.all([first.plan(request), second.plan(request)]);
  assert.equal((await first.run(plans[0])).kind, "staged");
  await assert.rejects(second.run(plans[1]), { changed: "stage" });
});

test("a put of one changed key takes the other machines back, and changes no other key", async (t) => {
  const { deploy, client, machines, all } = await start(t);
  const hooks = { "batch f2,m1": () => client.put("shop/b", "put") };
  const outcome = await deploy({ a: "a2", b: "b2" }, {}, hooks);
  assert.deepEqual(outcome, { kind: "undone", failures: [], overtaken: ["shop/b"], notBack: [] });
  assert.deepEqual(machines["f1"]!.files, ["old+old", "a2+b2", "old+put"]);
  assert.equal(machines["m1"]!.files.at(-1), "old");
  assert.deepEqual(await all("rollout-values/"), []);
});

test("a staged value that somebody writes again fails the stage", async (t) => {
  const { deploy, client, machines } = await start(t);
  const hooks = { holding: () => client.put("rollout-values/shop/b", "forged") };
  assert.equal((await deploy({ b: "b2" }, {}, hooks)).kind, "undone");
  assert.deepEqual(machines["f1"]!.files, ["old+old", "old+b2", "old+old"]);
});

test("an ended stage of a folder is removed without the values of a newer stage", async (t) => {
  const { deploy, deployKey, client, command, all } = await start(t);
  await deploy({ a: "a2", b: "b2" }, { machines: ["f1"] });
  for (const key of ["shop/a", "shop/b"]) await client.put(key, "old");
  await deployKey("a3", {}, { machines: ["m1"] });
  await command({}, undefined, "shop/").removeEnded();
  assert.equal((await all("rollout-stages/")).length, 1);
  assert.ok(isComplete(await deployKey()));
});

test("a stage whose record would outgrow a request is refused before it is stored", async (t) => {
  const { command, client, join } = await start(t, { flags: ["--max-request-bytes=20000"] });
  for (let i = 0; i < 20; i++) await client.put(`shop/${i}${"k".repeat(400)}`, "");
  const refusal = async (): Promise<unknown> => {
    const deployment = command({}, undefined, "shop/");
    const plan = await deployment.plan({ files: new Map(), prunes: true });
    return deployment.refusalOf(plan);
  };
  assert.equal(await refusal(), undefined);
  await join("m".repeat(1000));
  await assert.rejects(refusal(), /needsParts/);
});
