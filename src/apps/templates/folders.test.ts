import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { describe, test, type TestContext } from "node:test";
import { startFixture } from "../../../test/lib/clients/fixture.ts";
import { until } from "../../../test/lib/until.ts";
import { op } from "../../client/sdk/index.ts";
import { executableRecordOf } from "../../common/base/index.ts";
import { Machine, openStage } from "./machine-testkit.ts";

const LIST = "grep -r '' . | sort | xargs";
/** Both commands record the files that they see. `check` refuses "bad". */
const FOLDER = {
  key: undefined,
  prefix: "shop/",
  check: ["sh", "-c", `(cd "$0"; ${LIST}) >> checks; ! grep -rq bad "$0"`, "{folder}"],
  reload: ["sh", "-c", `(cd out; ${LIST}) >> reloads`],
};

async function setUp(t: TestContext, first: Record<string, string>) {
  const { fixture } = await startFixture(t, {}, { timeoutMs: 60_000 });
  const web1 = new Machine(t, fixture);
  const path = (name: string): string => join(web1.dir, "out", name);
  fs.mkdirSync(path(""));
  const change = async (values: Record<string, string | null>): Promise<void> => {
    const ops = Object.entries(values).map(([name, value]) =>
      value === null ? op.delete(`shop/${name}`) : op.put(`shop/${name}`, value),
    );
    await fixture.client
      .txn()
      .do(...ops)
      .commit();
  };
  await change(first);
  const names = (): string[] => (fs.readdirSync(path(""), { recursive: true }) as string[]).sort();
  const once = (more = {}): Promise<string> => web1.once({}, { ...FOLDER, ...more });
  return { fixture, web1, path, change, names, once };
}

describe("a folder", { concurrency: 4 }, () => {
  test("gains and loses files, and only ever loses those that an agent has written", async (t) => {
    const { web1, change, names, once } = await setUp(t, { a: "1", "d/e/b": "2", "empty/": "" });
    web1.write("out/own", "0");
    await once();
    await change({ "d/e/b": null, c: "3" });
    assert.match(await web1.once({ isDryRun: true }, FOLDER), /\+3.*\+\+\+ \/dev\/null.*-2/s);
    await once();
    await once();
    const seen = "./a:1 ./d/e/b:2 ./own:0\n./a:1 ./c:3 ./own:0\n";
    assert.deepEqual([web1.read("checks"), web1.read("reloads")], [seen, seen]);
    assert.deepEqual(names(), ["a", "c", "empty", "own"]);
  });

  test("stays whole if its check fails", async (t) => {
    const { web1, change, names, once } = await setUp(t, { a: "1", b: "2" });
    await once();
    await change({ a: "3", b: null, "d/c": "bad" });
    await assert.rejects(once(), /check: exit status 1/);
    assert.deepEqual([names(), web1.read("out/a")], [["a", "b"], "1"]);
  });

  test("turns a file into a folder and back, and keeps a folder of somebody else", async (t) => {
    const { path, change, names, once } = await setUp(t, { a: "1", "own/b": "2" });
    fs.mkdirSync(path("own"), 0o700);
    await once();
    await change({ a: null, "a/b/c": "2", "own/b": null });
    await once();
    assert.deepEqual(names(), ["a", "a/b", "a/b/c", "own"]);
    await change({ a: "1" });
    await assert.rejects(once(), /"a" would be a file and a folder/);
    await change({ "a/b/c": null });
    await once();
    assert.deepEqual(names(), ["a", "own"]);
  });

  test("has private new files, keeps the modes of old ones, and takes a mode", async (t) => {
    const { web1, path, once } = await setUp(t, { old: "1", "d/new": "2" });
    const modes = () => ["old", "d/new"].map((name) => fs.statSync(path(name)).mode & 0o777);
    web1.write("out/old", "0");
    fs.chmodSync(path("old"), 0o640);
    await once();
    assert.deepEqual(modes(), [0o640, 0o600]);
    await once({ mode: 0o644 });
    assert.deepEqual(modes(), [0o644, 0o644]);
  });

  test("is not left by the name of a key", async (t) => {
    const { web1, change, names, once } = await setUp(t, { a: "1" });
    for (const name of [
      "../x",
      "d/../../x",
      "/x",
      ".",
      "d//x",
      "x\0",
      ".quord-new-1",
      ".folder.quord-files",
      "d/",
    ]) {
      await change({ [name]: "1" });
      await assert.rejects(once(), /cannot be a file/, name);
      await change({ [name]: null });
    }
    assert.deepEqual([names(), fs.existsSync(join(web1.dir, "x"))], [[], false]);
  });

  test("makes a file executable by the record of the prefix that gives the file", async (t) => {
    const record = (name: string) => ({ [executableRecordOf(name)]: "" });
    const base = { "base/a": "1", "base/b": "1", ...record("base/a"), ...record("base/b") };
    const { path, change, names, once } = await setUp(t, { ...base, "prod/b": "2" });
    const entry = { prefix: ["shop/base/", "shop/prod/"], mode: new Map([["a", 0o640]]) };
    const modes = () => ["a", "b"].map((name) => fs.statSync(path(name)).mode & 0o777);
    await once(entry);
    assert.deepEqual(modes(), [0o750, 0o600]);
    await change({
      [executableRecordOf("base/a")]: null,
      ...record("prod/b"),
      ...record("prod/c"),
    });
    await once(entry);
    assert.deepEqual(modes(), [0o640, 0o700]);
    assert.deepEqual(names(), ["a", "b"]);
  });

  test("takes over files that match their keys, without a reload", async (t) => {
    const { web1, change, names, once } = await setUp(t, { a: "1", b: "2" });
    web1.write("out/a", "1");
    web1.write("out/b", "2");
    await once();
    assert.equal(web1.read("reloads"), "");
    await change({ b: null });
    await once();
    assert.deepEqual(names(), ["a"]);
  });

  test("stays whole if a file of somebody else is in the way", async (t) => {
    const { web1, path, change, names, once } = await setUp(t, { a: "1", b: "2", "z/y": "3" });
    await once();
    web1.write("out/z/own", "0");
    await change({ a: "4", b: null, "d/c": "5", "z/y": null, z: "6" });
    await assert.rejects(once({ check: undefined }), /z\/own" is in the way/);
    assert.deepEqual(names(), ["a", "b", "z", "z/own", "z/y"]);
    assert.equal(web1.read("out/a"), "1");
    fs.rmSync(path("z/own"));
    await once();
    assert.deepEqual(names(), ["a", "d", "d/c", "z"]);
  });

  test("takes a stage, and going back restores a file that it had overwritten", async (t) => {
    const { fixture, web1, names } = await setUp(t, { a: "1", b: "2" });
    web1.write("out/own", "0");
    const running = web1.start(FOLDER);
    await web1.says("key");
    const stage = await openStage(fixture, { "shop/b": null, "shop/c": "3", "shop/own": "4" });
    await stage.name("web1");
    await web1.says("staged s1");
    await running.close();
    await stage.giveBack("web1");
    web1.start(FOLDER);
    await web1.says("key, returned s1");
    const [old, staged] = ["./a:1 ./b:2 ./own:0\n", "./a:1 ./c:3 ./own:4\n"];
    assert.deepEqual([web1.read("reloads"), names()], [old + staged + old, ["a", "b", "own"]]);
  });

  test("writes nothing at the commit, and then owns what the stage has overwritten", async (t) => {
    const { fixture, web1, change, names } = await setUp(t, { a: "1" });
    web1.write("out/own", "0");
    const running = web1.start(FOLDER);
    await web1.says("key");
    await (await openStage(fixture, { "shop/own": "4" })).name("web1");
    await web1.says("staged s1");
    await change({ own: "4" });
    await web1.says("key");
    assert.deepEqual([running.writes, running.reloads], [2, 2]);
    await fixture.client.delete("rollout-stages/shop//stage");
    await change({ own: null });
    await until(() => running.reloads === 3);
    assert.deepEqual(names(), ["a"]);
  });

  test("can undo its first deployment, but outlasts the loss of all keys", async (t) => {
    const { fixture, web1, change, names } = await setUp(t, { x: "0" });
    await change({ x: null });
    web1.start(FOLDER);
    await web1.says(/min-keys/);
    const stage = await openStage(fixture, { "shop/a": "1" });
    await stage.name("web1");
    await web1.says("staged s1");
    await stage.giveBack("web1");
    await web1.says("key, returned s1");
    assert.deepEqual(names(), []);
    await fixture.client.delete("rollout-stages/shop//stage");
    await change({ a: "2" });
    await until(() => web1.read("reloads").endsWith("./a:2\n"));
    await change({ a: null });
    await web1.says(/min-keys/);
    assert.deepEqual(names(), ["a"]);
  });

  test("outlasts the loss of all keys while a stage has taken it back", async (t) => {
    const { fixture, change, names, once } = await setUp(t, { a: "1" });
    await once();
    await (await openStage(fixture, { "shop/b": "2" })).giveBack("web1");
    await change({ a: null });
    await once();
    assert.deepEqual(names(), ["a"]);
  });

  for (const value of ["bad", "3"]) {
    test(`gets the files of lost keys back after a stage with the value ${value}`, async (t) => {
      const { fixture, web1, path, change, names, once } = await setUp(t, { a: "1", "d/b": "2" });
      await once();
      fs.chmodSync(path("d/b"), 0o644);
      await change({ a: null, "d/b": null });
      web1.start(FOLDER);
      const stage = await openStage(fixture, { "shop/a": value, "shop/c": "4" });
      await stage.name("web1");
      await web1.says(/staged s1/);
      await stage.giveBack("web1");
      await web1.says("key, returned s1");
      const [old, staged] = ["./a:1 ./d/b:2\n", "./a:3 ./c:4\n"];
      assert.equal(web1.read("reloads"), value === "bad" ? old : old + staged + old);
      assert.deepEqual(names(), ["a", "d", "d/b"]);
      assert.equal(fs.statSync(path("d/b")).mode & 0o777, 0o644);
    });
  }

  test("outlasts the loss of all keys but those that stand for folders", async (t) => {
    const { web1, change, names } = await setUp(t, { "": "", "d/": "", "d/a": "1" });
    web1.start(FOLDER);
    await web1.says("key");
    await change({ "d/a": null });
    await web1.says(/0, min-keys/);
    assert.deepEqual(names(), ["d", "d/a"]);
  });

  test("shows its check the new files, also through links", async (t) => {
    const { web1, path, change, once } = await setUp(t, { a: "1", "..d/b": "1" });
    await once();
    fs.symlinkSync(path("a"), path("absolute"));
    fs.symlinkSync("../out/a", path("around"));
    fs.symlinkSync("..d/b", path("dots"));
    fs.symlinkSync(path("c"), path("early"));
    fs.symlinkSync("loop", path("loop"));
    await change({ a: "2", "..d/b": "3", c: "4" });
    const script = '(cd "$0"; cat absolute around dots early) > seen';
    await once({ check: ["sh", "-c", script, "{folder}"] });
    assert.equal(web1.read("seen"), "2234");
  });

  const asRoot = { skip: process.getuid?.() !== 0 };
  test("opens its copy to no other group than the original's", asRoot, async (t) => {
    const { web1, path, once } = await setUp(t, { a: "1" });
    fs.mkdirSync(path("tls"));
    fs.chownSync(path("tls"), 0, 4321);
    fs.chmodSync(path("tls"), 0o750);
    await once({ check: ["sh", "-c", 'ls -ldn "$0/tls" > seen', "{folder}"] });
    assert.match(web1.read("seen"), /^drwxr-x---\S* +\d+ +0 +4321 /);
  });

  test("has the real path of a neighbour in the error of its check", async (t) => {
    const { web1, once } = await setUp(t, { a: "1" });
    const check = ["sh", "-c", 'echo "bad $(dirname "$0")/mime.types"; false', "{folder}"];
    const said = `bad ${join(fs.realpathSync(web1.dir), "mime.types")}`;
    await assert.rejects(once({ check }), ({ message }: Error) => message.endsWith(said));
  });

  test("gives a new file the group that it would get in its own folder", asRoot, async (t) => {
    const names = ["a", "plain/b", "shared/c", "shared/new/d"];
    const { path, once } = await setUp(t, Object.fromEntries(names.map((name) => [name, "1"])));
    for (const name of ["plain", "shared"]) fs.mkdirSync(path(name));
    for (const [name, gid] of Object.entries({ "": 1234, shared: 4321 })) {
      fs.chownSync(path(name), 0, gid);
      fs.chmodSync(path(name), 0o2755);
    }
    await once({ check: undefined });
    const groups = names.map((name) => fs.statSync(path(name)).gid);
    assert.deepEqual(groups, [1234, fs.statSync(path("plain")).gid, 4321, 4321]);
  });

  test("refuses a name that is too long for any path, at once", async (t) => {
    const { once } = await setUp(t, { [`${"d/".repeat(3000)}a`]: "1" });
    await assert.rejects(once(), /cannot be a file: it is too long/);
  });

  test("writes a lost record again, and so still removes a file with its key", async (t) => {
    const { web1, change, names } = await setUp(t, { a: "1", b: "2" });
    const running = web1.start(FOLDER);
    await web1.says("key");
    const manifests = () => fs.globSync(join(web1.dir, "state/targets/*/manifest"));
    fs.rmSync(manifests()[0]!);
    await until(() => manifests().length === 1);
    await change({ b: null });
    await until(() => running.reloads === 2);
    assert.deepEqual(names(), ["a"]);
  });

  test("is not current while one of its files is edited, and rewrites a deleted one", async (t) => {
    const { web1, path } = await setUp(t, { a: "1", b: "2" });
    web1.start(FOLDER);
    await web1.says("key");
    web1.write("out/b", "by hand");
    await web1.says(/out\/b was edited/);
    fs.rmSync(path("b"));
    await until(() => web1.read("out/b") === "2");
    await web1.says("key");
  });
});
