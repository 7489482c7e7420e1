import assert from "node:assert/strict";
import { test } from "node:test";
import { useVirtualTime } from "../timers/testkit.ts";
import { cannotSyncDirectory, retryWhileInUse } from "./files.ts";
import { actAsWindows } from "./testkit.ts";

/** A rename that fails with these codes, and then succeeds. */
const renameAfter = (...codes: string[]): Promise<void> =>
  retryWhileInUse(async () => {
    if (codes.length > 0) throw Object.assign(new Error("failed"), { code: codes.shift() });
  });

test("only Windows repeats a rename, only for a file in use, and not for ever", async (t) => {
  await assert.rejects(renameAfter("EPERM"), { code: "EPERM" });
  actAsWindows(t);
  useVirtualTime(t);
  await renameAfter("EPERM", "EBUSY");
  await assert.rejects(renameAfter("EIO"), { code: "EIO" });
  await assert.rejects(renameAfter(...Array(8).fill("EPERM")), { code: "EPERM" });
});

test("only Windows may refuse to sync a directory, and an I/O error is no refusal", (t) => {
  assert.equal(cannotSyncDirectory({ code: "EPERM" }), false);
  actAsWindows(t);
  assert.equal(cannotSyncDirectory({ code: "EPERM" }), true);
  assert.equal(cannotSyncDirectory({ code: "EIO" }), false);
});
