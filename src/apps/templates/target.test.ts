import assert from "node:assert/strict";
import { chmodSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { actAsWindows } from "../../common/system/testkit.ts";
import { freshDir } from "../../../test/lib/processes.ts";
import type { LoadedTemplate } from "./options.ts";
import { changeTo } from "./target.ts";

test("on Windows a mode neither counts as a change nor makes the file read-only", async (t) => {
  actAsWindows(t);
  const target = join(freshDir(), "app.conf");
  writeFileSync(target, "same");
  chmodSync(target, 0o666);
  const loaded = { options: { target, mode: 0o400 }, owner: {} } as LoadedTemplate;
  assert.equal(await changeTo(loaded, Buffer.from("same"), "id"), undefined);
  assert.equal((await changeTo(loaded, Buffer.from("other"), "id"))?.after.mode, 0o666);
});
