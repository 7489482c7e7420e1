import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freshDir } from "../../../test/lib/processes.ts";
import { readFileInPool, readFileNow } from "./read-file.ts";

test("a file of many chunks is read whole", async () => {
  const path = join(freshDir(), "file");
  const bytes = randomBytes(200_001);
  writeFileSync(path, bytes);
  assert.deepEqual([readFileNow(path), await readFileInPool(path)], [bytes, bytes]);
});

test("a file without end is refused", { skip: process.platform === "win32" }, async () => {
  const tooLarge = { code: "EFBIG", path: "/dev/zero" };
  assert.throws(() => readFileNow("/dev/zero"), tooLarge);
  await assert.rejects(readFileInPool("/dev/zero"), tooLarge);
});
