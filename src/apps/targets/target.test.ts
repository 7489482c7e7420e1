import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { matcherOf } from "../../common/files/index.ts";
import { actAsWindows } from "../../common/system/testkit.ts";
import { Disk, listingOf, writeListing } from "./testkit.ts";

const asRoot = { skip: process.getuid?.() !== 0 };
const single = { isFolder: false };

describe("links", () => {
  const DEBIAN = { "available/a": "old", "enabled/a": "-> ../available/a", mods: "-> ../mods" };
  const NEW = { "available/a": "new", "enabled/a": "new", "mods/b": "new" };

  test("are replaced where a file or a folder belongs, and nothing is written through", async () => {
    const disk = new Disk(DEBIAN);
    writeListing(join(disk.out, ".."), { "mods/b": "kept" });
    await disk.put(NEW);
    assert.deepEqual(disk.listing, NEW);
    assert.deepEqual(listingOf(join(disk.out, "../mods")), { b: "kept" });
    assert.equal(disk.modeOf("enabled/a"), 0o644, "whoever could read the file still can");
  });

  test("come back when a first stage is undone, also after a restart", async () => {
    const disk = new Disk(DEBIAN);
    await disk.put(NEW, { isStaged: true });
    await disk.restart();
    await disk.unstage();
    assert.deepEqual(disk.listing, DEBIAN);
  });

  test("come back when the tree of the keys returns", async () => {
    const disk = new Disk(DEBIAN);
    await disk.put({ "available/a": "old" });
    await disk.put(NEW, { isStaged: true });
    await disk.put({ "available/a": "old" });
    assert.deepEqual(disk.listing, DEBIAN);
  });

  test("lead no removal out of the folder", async () => {
    const disk = new Disk();
    await disk.put({ a: "1", "d/x": "2" });
    writeListing(disk.dir, { "elsewhere/x": "kept" });
    fs.rmSync(join(disk.out, "d"), { recursive: true });
    writeListing(disk.out, { d: "-> ../../elsewhere" });
    await disk.put({ a: "3" });
    assert.deepEqual(listingOf(join(disk.dir, "elsewhere")), { x: "kept" });
  });
});

describe("modes", () => {
  test("follow the executable bit for whoever may read, and keep a person's bit", async () => {
    const disk = new Disk({ old: "1", own: "#!1" });
    await disk.put({ old: "#!2", own: "2", new: "#!2" });
    assert.deepEqual(["old", "own", "new"].map(disk.modeOf, disk), [0o755, 0o755, 0o700]);
    await disk.restart();
    await disk.put({ old: "3", own: "3", new: "3" });
    assert.deepEqual(["old", "own", "new"].map(disk.modeOf, disk), [0o644, 0o755, 0o600]);
  });

  test("are exactly the old ones after a stage that has set the bit is undone", async () => {
    const disk = new Disk({ run: "#!1" });
    await disk.put({ run: "1" });
    await disk.put({ run: "#!2" }, { isStaged: true });
    await disk.put({ run: "1" });
    assert.equal(disk.modeOf("run"), 0o755);
  });

  test("lose the bit if a stage has removed the file, and it returns without", async () => {
    const disk = new Disk();
    await disk.put({ run: "#!1" });
    await disk.put({}, { isStaged: true });
    await disk.put({ run: "1" });
    assert.equal(disk.modeOf("run"), 0o600);
  });

  test("come from the last pattern that matches", async () => {
    const modes = Object.entries({ "*": 0o644, "tls/": 0o600, "*.crt": 0o640 }).map(
      ([pattern, mode]) => ({ matches: matcherOf([pattern]), mode }),
    );
    const disk = new Disk({}, { access: { modes } });
    const tree = { ".env": "1", "d/run": "#!", "tls/a.key": "1", "tls/a.crt": "1" };
    await disk.put(tree);
    assert.deepEqual(Object.keys(tree).map(disk.modeOf, disk), [0o644, 0o755, 0o600, 0o640]);
  });

  for (const isRestarted of [false, true]) {
    test(
      `return with a deleted folder${isRestarted ? ", after a restart" : ""}`,
      asRoot,
      async () => {
        const disk = new Disk({ "tls/key": "1" });
        fs.chmodSync(join(disk.out, "tls"), 0o750);
        fs.chownSync(join(disk.out, "tls/key"), 12, 34);
        await disk.put({ "tls/key": "1" });
        fs.rmSync(disk.out, { recursive: true });
        if (isRestarted) await disk.restart();
        await disk.put({ "tls/key": "1" });
        const { uid, gid } = fs.statSync(join(disk.out, "tls/key"));
        assert.deepEqual(
          [disk.modeOf("tls"), disk.modeOf("tls/key"), uid, gid],
          [0o750, 0o644, 12, 34],
        );
      },
    );
  }

  test("return as a person has last set them", async () => {
    const disk = new Disk({}, single);
    await disk.put({ "app.conf": "1" });
    fs.chmodSync(disk.spec.path, 0o640);
    await disk.target.inspect();
    fs.rmSync(disk.spec.path);
    await disk.put({ "app.conf": "1" });
    assert.equal(disk.modeOf("app.conf"), 0o640);
  });

  test("let the group read a new file if the owner setting names nobody else", async () => {
    for (const [owner, mode] of [
      [{ gid: 56 }, 0o640],
      [{ uid: 0, gid: 56 }, 0o640],
      [{ uid: 34, gid: 56 }, 0o600],
      [{ uid: 0, gid: 0 }, 0o600],
      [{}, 0o600],
    ] as const) {
      const { target } = new Disk({}, { access: { ...owner, modes: [] } });
      const files = new Map([["a", { bytes: Buffer.from("1"), isExecutable: false }]]);
      const { changes } = await target.plan({ files, folders: [] }, { isStaged: false });
      assert.partialDeepStrictEqual(changes.get("a")!.after, { permissions: { mode } });
    }
  });

  test("neither count as a change on Windows nor make a file read-only", async (t) => {
    actAsWindows(t);
    const disk = new Disk(
      { a: "1" },
      { access: { modes: [{ matches: () => true, mode: 0o400 }] } },
    );
    assert.equal(await disk.put({ a: "1" }), false);
    await disk.put({ a: "2" });
    assert.equal(disk.modeOf("a"), 0o644);
  });
});

describe("a check", () => {
  test("sees the whole new folder, while the target has nothing of it", async () => {
    const disk = new Disk({ own: "0" });
    await disk.put({ a: "1", b: "2" });
    const before = disk.listing;
    const check = async (path: string) => {
      assert.deepEqual(listingOf(path), { own: "0", a: "#!3", "empty/": "" });
      assert.deepEqual(disk.listing, before);
      return new Error("refused");
    };
    await assert.rejects(disk.put({ a: "#!3", "empty/": "" }, { check }), /refused/);
    assert.deepEqual(disk.listing, before);
    assert.deepEqual(fs.readdirSync(await disk.target.state.pathOf()), ["manifest", "reload"]);
  });

  test("finds the neighbours of a single file by relative paths", async () => {
    const disk = new Disk(
      { "app.conf": "old", "mime.types": "beside", "../tls/key": "above" },
      single,
    );
    const seen: string[] = [];
    const check = async (path: string) => {
      for (const name of ["app.conf", "mime.types", "../tls/key"])
        seen.push(fs.readFileSync(`${join(path, "..")}/${name}`, "utf8"));
      assert.deepEqual(disk.listing, { "app.conf": "old", "mime.types": "beside" });
      return undefined;
    };
    await disk.put({ "app.conf": "new" }, { check });
    assert.deepEqual(seen, ["new", "beside", "above"]);
  });

  test("has a copy that is as private as the folder above the target", async () => {
    const disk = new Disk({ a: "1" });
    fs.chmodSync(join(disk.out, ".."), 0o700);
    const check = async (path: string) =>
      void assert.equal(fs.statSync(join(path, "..")).mode & 0o077, 0);
    assert.equal(await disk.put({ a: "2" }, { check }), true);
  });
});

test("a file takes the place of a folder only if that has no file of somebody else", async () => {
  const disk = new Disk({ "d/e/a": "1", "d/own": "0" });
  await disk.put({ "d/e/a": "1" });
  await assert.rejects(disk.put({ d: "2" }), /d\/own" is in the way/);
  fs.rmSync(join(disk.out, "d/own"));
  await disk.put({ d: "2" });
  assert.deepEqual(disk.listing, { d: "2" });
});

test("a target that has the state directory works, but no tree writes there", async () => {
  const disk = new Disk();
  Object.assign(disk.spec, { stateDir: join(disk.out, ".local/state") });
  await disk.restart();
  const check = async (path: string) =>
    void assert.deepEqual(listingOf(path), { a: "1", ".local/": "" });
  await disk.put({ a: "1" }, { check });
  await assert.rejects(disk.put({ ".local/state/x": "1" }), /lies in the agent's state-dir/);
});

test("an edit anywhere in a large folder is found, and the next change overwrites it", async () => {
  const tree = Object.fromEntries(Array.from({ length: 2_500 }, (_, i) => [`${i % 7}/${i}`, "1"]));
  const disk = new Disk(tree);
  assert.equal(await disk.put(tree), false);
  writeListing(disk.out, { "0/2499": "2" });
  assert.equal(await disk.target.isIntact(), false);
  for (let i = 0; i < 3; i++) await disk.target.inspect();
  assert.deepEqual(disk.target.drift, { kind: "edited", path: join(disk.out, "0/2499") });
  await disk.put({ ...tree, "0/0": "3" });
  assert.deepEqual(disk.listing, { ...tree, "0/0": "3" });
});

test("after a check of a large folder, an edit that keeps the size and the time is found", async (t) => {
  const tree = Object.fromEntries(Array.from({ length: 300 }, (_, i) => [`${i % 3}/${i}`, "1"]));
  const disk = new Disk(tree);
  fs.utimesSync(join(disk.out, "1/1"), 1000, 1000);
  // By then no file is too new for its stamp to count.
  t.mock.timers.enable({ apis: ["Date"], now: Date.now() + 60_000 });
  await disk.put(tree);
  const check = async () => void writeListing(disk.out, { "2/2": "by the check" });
  await disk.put({ ...tree, "0/0": "2" }, { check });
  assert.equal(await disk.target.isIntact(), false);
  await disk.put({ ...tree, "0/0": "3" }, { check: async () => undefined });
  assert.equal(await disk.target.isIntact(), true);
  const { ctimeMs } = fs.statSync(join(disk.out, "1/1"));
  while (fs.statSync(join(disk.out, "1/1")).ctimeMs === ctimeMs) {
    writeListing(disk.out, { "1/1": "2" });
    fs.utimesSync(join(disk.out, "1/1"), 1000, 1000);
  }
  assert.equal(await disk.target.isIntact(), false);
});

test("the check of a large folder sees all its files, and leaves no copy", async () => {
  const tree = Object.fromEntries(Array.from({ length: 1_200 }, (_, i) => [`${i % 3}/${i}`, "1"]));
  const disk = new Disk({ ...tree, link: "-> 0/0" });
  const wanted = { ...tree, "0/0": "2", link: "-> 0/0" };
  const check = async (path: string) => void assert.deepEqual(listingOf(path), wanted);
  assert.equal(await disk.put({ ...tree, "0/0": "2" }, { check }), true);
  assert.deepEqual(disk.listing, wanted);
  assert.deepEqual(fs.readdirSync(await disk.target.state.pathOf()), ["manifest", "reload"]);
});

test("no file is removed by a manifest that cannot be trusted", async () => {
  const disk = new Disk({ "../victim": "kept" });
  await disk.put({ a: "1" });
  const line = JSON.stringify({ name: "../victim", own: { kind: "file" } });
  for (const text of ["", "{", '{"version":3}', `{"version":2}\n${line}`]) {
    fs.writeFileSync(await disk.target.state.pathOf("manifest"), text);
    await assert.rejects(disk.restart(), /is damaged, or from a newer agent/);
    await assert.rejects(disk.put({ a: "1" }), /is damaged, or from a newer agent/);
  }
  assert.equal(fs.readFileSync(join(disk.out, "../victim"), "utf8"), "kept");
});
