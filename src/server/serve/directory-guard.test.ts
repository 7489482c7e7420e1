import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freshDir } from "../../../test/lib/processes.ts";
import { RecordingLogger } from "../../consensus/peer/testkit.ts";
import { DirectoryGuard } from "./directory-guard.ts";

const SEGMENT = "0000000000000000-0000000000000000.wal";
const OTHER = "b".repeat(16);
const PEER = { isPeer: true };

/** Starts member 1, whose log has this term. */
async function start(
  walDir: string,
  term: number,
  logger = new RecordingLogger(),
): Promise<DirectoryGuard> {
  const guard = new DirectoryGuard(logger);
  await guard.read(walDir);
  writeFileSync(join(walDir, SEGMENT), "");
  await guard.begin(1n, term);
  return guard;
}

test("a directory keeps its id from its first start on, and a new log gets a new one", async () => {
  const dir = freshDir();
  const { text } = await start(dir, 1);
  assert.match(text, /^1 [0-9a-f]{16}$/);
  assert.deepEqual([(await start(dir, 1)).text, (await start(dir, 2)).text], [text, text]);
  rmSync(join(dir, SEGMENT));
  assert.notEqual((await start(dir, 1)).text, text);
});

test("a new log does not inherit the id of a deleted one, even if its first start crashes", async () => {
  const dir = freshDir();
  const { text } = await start(dir, 1);
  rmSync(join(dir, SEGMENT));
  await new DirectoryGuard(new RecordingLogger()).read(dir);
  writeFileSync(join(dir, SEGMENT), "");
  assert.notEqual((await start(dir, 1)).text, text);
});

test("only a listed member that has served is remembered", async () => {
  const dir = freshDir();
  const guard = await start(dir, 2);
  guard.refusalOf(2n, `1 ${OTHER}`, PEER);
  guard.refusalOf(3n, `1 ${OTHER} 3=${OTHER}`, { isPeer: false });
  guard.refusalOf(4n, `1 ${OTHER} 4=${OTHER} 5=${OTHER}`, PEER);
  await guard.saved();
  assert.equal((await start(dir, 2)).text, `1 unknown 4=${OTHER}`);
});

test("a peer that knows another directory ends a start, but not a member that serves", async () => {
  const [starting, serving] = [await start(freshDir(), 1), await start(freshDir(), 1)];
  serving.noteServing();
  await serving.saved();
  for (const guard of [serving, starting]) {
    assert.match(guard.refusalOf(2n, `1 unknown 1=${OTHER}`, PEER)!, /member 1 has had two data/);
  }
  await assert.rejects(starting.refused, /member replace 1/);
  assert.equal(await Promise.race([serving.refused, Promise.resolve("goes on")]), "goes on");
});

test("a file that cannot be written gives a warning, and the member goes on", async () => {
  const [dir, logger] = [freshDir(), new RecordingLogger()];
  const guard = await start(dir, 1, logger);
  rmSync(dir, { recursive: true });
  guard.noteServing();
  await guard.saved();
  assert.match(logger.kept.join(), /^failed to write the ids.*no such file/);
});

test("a file with a wrong digit is dropped, and one that an earlier version extended is kept", async () => {
  const dir = freshDir();
  const extended = `${(await start(dir, 1)).text} 2=${OTHER}`;
  writeFileSync(join(dir, "directory-ids"), `${extended}\n`);
  assert.equal((await start(dir, 2)).text, extended);
  writeFileSync(join(dir, "directory-ids"), `${extended.slice(0, -1)}c\n`);
  assert.equal((await start(dir, 2)).text, "1 unknown");
});
