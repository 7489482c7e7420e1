import assert from "node:assert/strict";
import { test } from "node:test";
import { Disk } from "./testkit.ts";

const json = (fields: object): string => JSON.stringify({ version: 1, ...fields });
const saved = (name: string, text: string) => ({ name, base64: btoa(text), mode: 0o640 });
const MANIFEST = { files: ["a", "d/b"], folders: ["d"], replaced: [] };

test("a folder loses the agent's files without a reload, and stays the agent's", async () => {
  const disk = new Disk({
    a: "1",
    "d/b": "2",
    "d/.folder.quord-empty": "",
    ".folder.quord-files": json(MANIFEST),
    ".folder.quord-agent": "",
    ".folder.quord-new-0123/a": "of a killed agent",
  });
  assert.equal(await disk.put({ a: "1", "d/b": "2" }), false);
  assert.deepEqual(disk.listing, { a: "1", "d/b": "2" });
  assert.equal(await disk.target.state.has("reload"), false);
  await disk.put({ a: "1" });
  assert.deepEqual(disk.listing, { a: "1" });
});

test("the open stage of a folder can be undone", async () => {
  const stage = { added: ["d/b"], replaced: [saved("d/b", "own")], unstaged: [saved("gone", "0")] };
  const disk = new Disk({
    a: "1",
    "d/b": "2",
    ".folder.quord-files": json({ ...MANIFEST, ...stage }),
  });
  assert.equal(await disk.put({ a: "1", "d/b": "2" }, { isStaged: true }), false);
  await disk.unstage();
  assert.deepEqual(disk.listing, { a: "1", "d/b": "own", gone: "0" });
  assert.equal(disk.modeOf("gone"), 0o640);
});

test("the folders that only an open stage has brought go with it", async () => {
  const disk = new Disk({
    a: "1",
    "d/b": "2",
    ".folder.quord-files": json({ ...MANIFEST, added: ["d/b"] }),
  });
  await disk.unstage();
  assert.deepEqual(disk.listing, { a: "1" });
});

for (const isCommitted of [false, true]) {
  test(`a replacement that was killed ${isCommitted ? "after" : "before"} its end is whole`, async () => {
    const files = ["a", "d/b", ".folder.quord-files"].map((name, i) => ({
      name,
      existed: i !== 1,
    }));
    const disk = new Disk({
      a: "new",
      "d/b": "new",
      ".folder.quord-files": json(MANIFEST),
      ".folder.quord-old/0": "old",
      ".folder.quord-old/2": json({ files: ["a"], folders: [], replaced: [] }),
      ".folder.quord-old/plan": json({ files, newFolders: ["d"] }),
      ".folder.quord-reload": "",
      ...(!isCommitted && { ".folder.quord-undo": "" }),
    });
    await disk.restart();
    assert.deepEqual(disk.listing, isCommitted ? { a: "new", "d/b": "new" } : { a: "old" });
    assert.equal(await disk.target.state.has("reload"), true);
    await disk.put({});
    assert.deepEqual(disk.listing, {});
  });
}

test("a single file keeps its stage and its lists, and a neighbour keeps its files", async () => {
  const before = {
    "app.conf": "staged",
    ".app.conf.quord-unstaged": json({ unstaged: [saved("", "own")] }),
    ".app.conf.quord-services": "lists",
    ".other.quord-reload": "",
  };
  const disk = new Disk(before, { isFolder: false });
  assert.equal(await disk.target.state.readServices(), "lists");
  await disk.unstage();
  assert.deepEqual(disk.listing, { "app.conf": "own", ".other.quord-reload": "" });
  assert.equal(await disk.target.state.readServices(), "lists");
});

test("a manifest that cannot be trusted stays where a person can delete it", async () => {
  for (const text of ["{", json({ ...MANIFEST, files: ["../victim"] }), json({ version: 2 })]) {
    const disk = new Disk({ ".folder.quord-files": text });
    await assert.rejects(disk.restart(), /quord-files" is damaged, or from a newer agent/);
    assert.deepEqual(disk.listing, { ".folder.quord-files": text });
  }
});
