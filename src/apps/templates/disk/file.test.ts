import assert from "node:assert/strict";
import { chmodSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { actAsWindows } from "../../../common/system/testkit.ts";
import { freshDir } from "../../../../test/lib/processes.ts";
import { FileTarget } from "./file.ts";

test("on Windows a mode neither counts as a change nor makes the file read-only", async (t) => {
  actAsWindows(t);
  const target = join(freshDir(), "app.conf");
  writeFileSync(target, "same");
  chmodSync(target, 0o666);
  const file = new FileTarget(target, { mode: 0o400 }, { hasCheck: false });
  const changeTo = (text: string) => {
    const contents = new Map([["", Buffer.from(text)]]);
    return file.replacementFor({ contents, isStaged: false, isRestored: false, isForced: false });
  };
  assert.equal(await changeTo("same"), undefined);
  assert.equal((await changeTo("other"))?.files[0]!.after!.mode, 0o666);
});

test("a new file can be read by its group if the owner setting names nobody else", async () => {
  const contents = new Map([["", Buffer.from("text")]]);
  const wanted = { contents, isStaged: false, isRestored: false, isForced: false };
  for (const [access, mode] of [
    [{ gid: 56 }, 0o640],
    [{ uid: 0, gid: 56 }, 0o640],
    [{ gid: 56, mode: 0o600 }, 0o600],
    [{ uid: 34, gid: 56 }, 0o600],
    [{ uid: 0, gid: 0 }, 0o600],
    [{}, 0o600],
  ] as const) {
    const file = new FileTarget(join(freshDir(), "app.conf"), access, { hasCheck: false });
    const replacement = await file.replacementFor(wanted);
    assert.equal(replacement!.files[0]!.after!.mode, mode, JSON.stringify(access));
  }
});
