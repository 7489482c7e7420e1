// Needs its own process: it changes the user and the umask.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { chownSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { describe, test, type TestContext } from "node:test";
import { openArchive, readCatalog, type Timeline } from "../../../src/storage/archive/index.ts";
import { setUp } from "./fixture.ts";

const SERVICE_USER = 65_534;

/** Only the effective user changes, and the member's files are open already. */
async function asService<T>(work: () => Promise<T>): Promise<T> {
  process.seteuid!(SERVICE_USER);
  return work().finally(() => process.seteuid!(0));
}

/** A folder of the service's user, with two runs by root in it. */
async function afterRoot(t: TestContext, umask: number) {
  const { fixture, put } = await setUp(t);
  const folder = mkdtempSync(join(tmpdir(), "backup-users-"));
  t.after(() => rmSync(folder, { recursive: true }));
  chownSync(folder, SERVICE_USER, SERVICE_USER);
  const archive = openArchive(folder, { flags: {}, env: {} });
  const once = (): Promise<void> => fixture.once({ archive, tempDir: folder, retentionMs: 1e9 });
  const former = process.umask(umask);
  for (const key of ["first", "second"]) await put(key).then(once);
  process.umask(former);
  const timelines = async (): Promise<readonly Timeline[]> =>
    (await readCatalog(archive)).timelines;
  return { folder, once, timelines, revision: await put("third") };
}

describe("two users of one folder", { skip: process.geteuid?.() !== 0 && "needs root" }, () => {
  for (const umask of [0, 0o777]) {
    test(`the service continues what root wrote with the umask ${umask.toString(8)}`, async (t) => {
      const { folder, once, timelines, revision } = await afterRoot(t, umask);
      await asService(once);
      assert.deepEqual(
        (await asService(timelines)).map((one) => one.lastRevision),
        [revision],
      );
      const odd = execFileSync("find", [folder, "-uid", "0", "-o", "-perm", "/077"]);
      assert.equal(String(odd), "");
    });
  }

  test("the service goes on beside a folder of root, which a reader does not skip", async (t) => {
    const { folder, once, timelines, revision } = await afterRoot(t, 0o022);
    const [timeline] = await timelines();
    chownSync(dirname(join(folder, timeline!.segments.at(-1)!.name)), 0, 0);
    await asService(once);
    assert.deepEqual(
      (await timelines()).map((one) => one.lastRevision),
      [revision],
    );
    await assert.rejects(asService(timelines), /permission denied .it belongs to the user 0/);
  });

  for (const kind of ["snapshots", "segments"] as const) {
    test(`the service takes a new snapshot if one of the ${kind} is root's`, async (t) => {
      const { folder, once, timelines, revision } = await afterRoot(t, 0o022);
      const [timeline] = await timelines();
      chownSync(join(folder, timeline![kind].at(-1)!.name), 0, 0);
      await asService(once);
      assert.equal((await timelines()).at(-1)!.snapshots.at(-1)!.revision, revision);
    });
  }
});
