import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { describe, test, type TestContext } from "node:test";
import { startFixture } from "../../../test/lib/clients/fixture.ts";
import { until } from "../../../test/lib/until.ts";
import { recordKeyOf } from "../../client/rollouts/index.ts";
import { KEY, Machine, openStage } from "./machine-testkit.ts";

/** Each entry makes `file` of the key `shop/app`, which does not exist before the stage. */
const KINDS = {
  key: { file: "out", entry: {} },
  template: { file: "out", entry: { key: undefined, sourceKey: KEY } },
  folder: { file: "out/app", entry: { key: undefined, prefix: "shop/" } },
};

async function setUp(t: TestContext, file: string, before?: string) {
  const { fixture } = await startFixture(t, {}, { timeoutMs: 60_000 });
  const web1 = new Machine(t, fixture);
  const path = join(web1.dir, file);
  fs.mkdirSync(join(path, ".."), { recursive: true });
  if (before !== undefined) fs.writeFileSync(path, before, { mode: 0o640 });
  const common = {
    // Only the staged file passes, and the earlier one must return all the same.
    check: ["sh", "-c", 'grep -rq staged "$0"', file === "out" ? "{file}" : "{folder}"],
    reload: ["sh", "-c", `{ cat ${file} || printf none; echo; } >> reloads`],
    mode: 0o600,
  };
  const loads = (): string[] => web1.read("reloads").split("\n").slice(0, -1);
  const removeStage = () => fixture.client.delete(recordKeyOf("shop/"));
  return { fixture, web1, path, common, loads, removeStage };
}

describe("the undoing of a first deployment", { concurrency: 4 }, () => {
  for (const [kind, { file, entry }] of Object.entries(KINDS)) {
    test(`removes the file that a ${kind} has got`, async (t) => {
      const { fixture, web1, path, common, loads } = await setUp(t, file);
      web1.start({ ...entry, ...common });
      const stage = await openStage(fixture, { [KEY]: "staged" });
      await stage.name("web1");
      await web1.says(/^staged s1/);
      assert.equal(web1.lastReport!.isFirst, true);
      await stage.giveBack("web1");
      await web1.says("key, returned s1");
      assert.deepEqual([loads(), fs.existsSync(path)], [["staged", "none"], false]);
    });

    test(`restores the file of a ${kind} whose agent has missed the stage's end`, async (t) => {
      const { fixture, web1, path, common, loads, removeStage } = await setUp(t, file, "own");
      const running = web1.start({ ...entry, ...common });
      await (await openStage(fixture, { [KEY]: "staged" })).name("web1");
      await web1.says(/^staged s1/);
      assert.equal(web1.lastReport!.isFirst, undefined);
      await running.close();
      await removeStage();
      web1.start({ ...entry, ...common });
      await web1.says(/does not exist|min-keys/);
      await until(() => loads().length === 2);
      assert.deepEqual([loads(), fs.statSync(path).mode & 0o777], [["staged", "own"], 0o640]);
    });

    test(`is impossible once the keys of a ${kind} have the file`, async (t) => {
      const { fixture, web1, common, loads, removeStage } = await setUp(t, file, "own");
      web1.start({ ...entry, ...common });
      await (await openStage(fixture, { [KEY]: "staged" })).name("web1");
      await web1.says(/^staged s1/);
      await fixture.client.put(KEY, "staged");
      await removeStage();
      await web1.says("key");
      await fixture.client.delete(KEY);
      await web1.says(/does not exist|min-keys/);
      assert.deepEqual([loads(), web1.read(file)], [["staged"], "staged"]);
    });
  }

  test("restores a template that cannot be rendered without a staged key", async (t) => {
    const { fixture, web1, common, loads } = await setUp(t, "out", "own");
    await fixture.client.put(KEY, "{{ keys.new }}");
    web1.start({ ...KINDS.template.entry, ...common, prefix: "shop/" });
    const stage = await openStage(fixture, { "shop/new": "staged" });
    await stage.name("web1");
    await web1.says("staged s1");
    await stage.giveBack("web1");
    await web1.says("key, returned s1");
    assert.deepEqual(loads(), ["staged", "own"]);
  });

  for (const [value, report] of [
    ["a", "key, returned s1"],
    ["b", 'returned s1, the key "shop/app" does not exist'],
  ] as const) {
    test(`restores a whole group whose other key has the value ${value}`, async (t) => {
      const { fixture, web1, loads } = await setUp(t, "out", "1");
      web1.write("second", "a");
      await fixture.client.put("other", value);
      const both = { group: "tls", reload: ["sh", "-c", "echo $(cat out second) >> reloads"] };
      web1.start(both, { ...both, key: "other", target: "second" });
      const stage = await openStage(fixture, "2");
      await stage.name("web1");
      await web1.says("staged s1");
      await stage.giveBack("web1");
      await web1.says(report);
      await until(() => loads().length === 2);
      assert.deepEqual(loads(), [`2${value}`, "1a"]);
    });
  }

  test("masks the template's secrets in the output of the reload, also after a restart", async (t) => {
    const { fixture, web1, removeStage } = await setUp(t, "out", "own");
    web1.write("password", "hunter2");
    const entry = { ...KINDS.template.entry, files: { password: join(web1.dir, "password") } };
    const running = web1.start(entry);
    await (await openStage(fixture, { [KEY]: "staged" })).name("web1");
    await web1.says("staged s1");
    await running.close();
    await removeStage();
    web1.start({ ...entry, reload: ["sh", "-c", "echo refused $(cat password); false"] });
    await until(() => web1.log.join().includes("refused"));
    assert.doesNotMatch(web1.log.join(), /hunter2/);
  });

  test("also happens in a single rendering", async (t) => {
    const { fixture, web1, common, loads, removeStage } = await setUp(t, "out", "own");
    await (await openStage(fixture, { [KEY]: "staged" })).name("web1");
    await web1.once({}, common);
    await removeStage();
    await until(async () => {
      const error = await web1.once({ timeoutMs: 500 }, common).catch(String);
      return /does not exist/.test(error);
    });
    assert.deepEqual(loads(), ["staged", "own"]);
  });
});
