import assert from "node:assert/strict";
import { promises, readdirSync, readFileSync, statSync, writeFile } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { freshDir } from "../../../test/lib/processes.ts";
import { replacePrivateFile } from "./replace-private-file.ts";

test("pieces are written under Yarn's Plug'n'Play, too", async (t) => {
  // Yarn builds `fs.promises` on the functions with callbacks, which take no iterable.
  const { mock } = t.mock.method(promises, "writeFile", promisify(writeFile));
  syncBuiltinESMExports();
  t.after(() => {
    mock.restore();
    syncBuiltinESMExports();
  });
  const path = join(freshDir(), "new", "file");
  await replacePrivateFile(path, ["a", "é"].values());
  assert.equal(readFileSync(path, "utf8"), "aé");
  assert.equal(statSync(path).mode & 0o777, 0o600);
});

test("pieces that fail leave the old content, and no other file", async () => {
  function* failing(): Iterable<string> {
    yield "new";
    throw new Error("no more");
  }
  const dir = freshDir();
  await replacePrivateFile(join(dir, "file"), "old");
  for (let round = 0; round < 200; round++)
    await assert.rejects(replacePrivateFile(join(dir, "file"), failing()), /no more/);
  assert.deepEqual(readdirSync(dir), ["file"]);
  assert.equal(readFileSync(join(dir, "file"), "utf8"), "old");
});
