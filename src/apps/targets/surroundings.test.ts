/** Targets among links, other targets, other users and a state directory that does not fit. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import promises from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { dirname, join } from "node:path";
import { describe, test, type TestContext } from "node:test";
import { TargetGroup } from "./group.ts";
import { Disk, listingOf, treeOf, writeListing } from "./testkit.ts";

const asRoot = { skip: process.getuid?.() !== 0 };
const single = { isFolder: false };
const USER = 1234;

/** Gives `USER` the folders of the target and of the state, but no file in them. */
function handOver(disk: Disk): void {
  fs.chmodSync(disk.dir, 0o755);
  fs.chmodSync(dirname(disk.dir), fs.statSync(dirname(disk.dir)).mode | 0o001);
  fs.mkdirSync(disk.spec.stateDir!);
  for (const folder of [disk.out, disk.spec.stateDir!]) fs.chownSync(folder, USER, USER);
}

async function asUser(work: () => Promise<unknown>): Promise<void> {
  const groups = process.getgroups!();
  process.setgroups!([]);
  process.setegid!(USER);
  process.seteuid!(USER);
  try {
    await work();
  } finally {
    process.seteuid!(0);
    process.setegid!(0);
    process.setgroups!(groups);
  }
}

/** Until the result is called, each such call on a path that matches fails with `code`. */
function breakCall(t: TestContext, name: "link" | "rename" | "rm", paths: RegExp, code: string) {
  const call = promises[name] as (...args: string[]) => Promise<void>;
  const { mock } = t.mock.method(promises, name, (...args: string[]) =>
    paths.test(args[0]!) ? Promise.reject(Object.assign(new Error(code), { code })) : call(...args),
  );
  syncBuiltinESMExports();
  const mend = () => (mock.restore(), syncBuiltinESMExports());
  t.after(mend);
  return mend;
}

/** A second entry of the same agent. */
function beside(disk: Disk, name: string): Disk {
  return new Disk({}, { ...disk.spec, path: join(dirname(disk.spec.path), name) });
}

test("a new single file arrives in a folder that is a link", async () => {
  const disk = new Disk({ "releases/1/": "", current: "-> releases/1" }, single);
  await beside(disk, "current/app.conf").put({ "app.conf": "1" });
  assert.deepEqual(disk.listing, { "releases/1/app.conf": "1", current: "-> releases/1" });
});

describe("two entries in one folder", () => {
  test("may both make that folder", async () => {
    const disk = new Disk({}, single);
    const names = ["a", "b", "c", "d"];
    await Promise.all(names.map((name) => beside(disk, `new/${name}`).put({ [name]: "1" })));
    assert.deepEqual(fs.readdirSync(join(disk.out, "new")), names);
  });

  test("do not remove each other's temporary files", async (t) => {
    const disk = new Disk({}, single);
    const mends = (["rename", "rm"] as const).map((it) => breakCall(t, it, /quord-new/, "EIO"));
    await assert.rejects(beside(disk, "other").put({ other: "1" }));
    const others = disk.listing;
    await assert.rejects(disk.put({ "app.conf": "1" }));
    for (const mend of mends) mend();
    await disk.restart();
    assert.equal(Object.keys(others).length, 1);
    assert.deepEqual(disk.listing, others);
  });
});

describe("an agent that is not root", asRoot, () => {
  test("renames nothing and asks for no reload if it cannot write one file of a group", async () => {
    const disk = new Disk({ "closed/b": "old" }, single);
    handOver(disk);
    const specs = [disk.spec, { ...disk.spec, path: join(disk.out, "closed/b") }];
    await asUser(async () => {
      await disk.put({ "app.conf": "old" });
      await disk.target.state.remove("reload");
      fs.linkSync(disk.spec.path, join(disk.out, "first"));
      const group = new TargetGroup(specs, undefined);
      await group.recover();
      const trees = [treeOf({ "app.conf": "new" }), treeOf({ b: "new" })];
      const all = group.targets.map((it, i) => it.plan(trees[i]!, { isStaged: false }));
      const how = { checkOf: () => undefined, needsReload: true };
      await assert.rejects(group.replace(await Promise.all(all), how), /permission denied/);
      assert.equal(await disk.target.state.has("reload"), false);
    });
    assert.equal(fs.statSync(disk.spec.path).nlink, 2, "it is still the first file");
    assert.deepEqual(disk.listing, { "app.conf": "old", first: "old", "closed/b": "old" });
  });

  const access = { uid: USER, gid: USER, modes: [] };

  test("takes back a stage that has replaced a file of root", async () => {
    const disk = new Disk({ a: "old" }, { access });
    handOver(disk);
    await asUser(() => disk.put({ a: "new" }, { isStaged: true }).then(() => disk.unstage()));
    assert.deepEqual(disk.listing, { a: "old" });
  });

  test("undoes half a replacement of files of root", async () => {
    const disk = new Disk({ a: "old", "sticky/b": "old" }, { access });
    handOver(disk);
    fs.chmodSync(join(disk.out, "sticky"), 0o1777);
    await asUser(() => assert.rejects(disk.put({ a: "new", "sticky/b": "new" })));
    assert.deepEqual(disk.listing, { a: "old", "sticky/b": "old" });
  });

  test("does not forget a file without a key that it cannot look at", async () => {
    const disk = new Disk();
    handOver(disk);
    await asUser(async () => {
      await disk.put({ a: "1", "d/b": "1" });
      fs.chmodSync(join(disk.out, "d"), 0o600);
      await assert.rejects(disk.put({ a: "2" }), { code: "EACCES" });
      fs.chmodSync(join(disk.out, "d"), 0o700);
      await disk.put({ a: "2" });
    });
    assert.deepEqual(disk.listing, { a: "2" });
  });

  test("goes on after root has run once with its state directory", async () => {
    const disk = new Disk({}, { ...single, access });
    handOver(disk);
    for (const text of ["1", "2"]) {
      await disk.restart();
      await disk.put({ "app.conf": `root ${text}` });
      await asUser(() => disk.restart().then(() => disk.put({ "app.conf": text })));
      assert.deepEqual(disk.listing, { "app.conf": text });
    }
  });
});

describe("a state directory", () => {
  test("that is lost with a killed agent leaves no temporary file", async (t) => {
    const disk = new Disk({ "d/a": "1" });
    const mends = (["rename", "rm"] as const).map((it) => breakCall(t, it, /quord-new/, "EIO"));
    await assert.rejects(disk.put({ "d/a": "2" }));
    for (const mend of mends) mend();
    fs.rmSync(disk.spec.stateDir!, { recursive: true });
    await disk.restart();
    await disk.put({ "d/a": "2" });
    assert.deepEqual(disk.listing, { "d/a": "2" });
  });

  test("does not apply the names of a folder to a single file of the same path", async () => {
    const disk = new Disk();
    await disk.put({ a: "1" });
    fs.rmSync(disk.out, { recursive: true });
    fs.writeFileSync(disk.out, "1");
    await new Disk({}, { ...disk.spec, ...single }).put({ out: "1" });
    assert.deepEqual(listingOf(dirname(disk.out)), { out: "1" });
  });
});

describe("a check", () => {
  test("follows a relative path through several folders above the target", async () => {
    const disk = new Disk({}, single);
    writeListing(disk.dir, { "certs/key": "far" });
    const check = async (path: string) =>
      void assert.equal(fs.readFileSync(`${dirname(path)}/../../certs/key`, "utf8"), "far");
    assert.equal(await disk.put({ "app.conf": "1" }, { check }), true);
  });

  const mayRead = (uid: number, path: string) =>
    spawnSync("cat", [path], { uid, gid: uid, cwd: "/" }).status === 0;

  test("of another user reads what that user reads in the target", asRoot, async () => {
    const disk = new Disk({ "app.conf": "1" }, single);
    handOver(disk);
    fs.chownSync(disk.out, 0, USER);
    fs.chmodSync(disk.out, 0o750);
    const check = async (path: string) =>
      void assert.deepEqual([mayRead(USER, path), mayRead(USER + 1, path)], [true, false]);
    assert.equal(await disk.put({ "app.conf": "2" }, { check }), true);
  });

  test("of another user reads unchanged files on another file system", asRoot, async (t) => {
    const disk = new Disk({}, { access: { uid: USER, modes: [] } });
    handOver(disk);
    await disk.put({ a: "1", b: "1" });
    breakCall(t, "link", /./, "EXDEV");
    const check = async (path: string) =>
      void assert.deepEqual([mayRead(USER, `${path}/a`), mayRead(1, `${path}/a`)], [true, false]);
    assert.equal(await disk.put({ a: "1", b: "2" }, { check }), true);
  });
});
