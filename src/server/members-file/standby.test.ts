import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freshDir } from "../../../test/lib/processes.ts";
import { idToHex, membersToJson } from "../../state/cluster/index.ts";
import { idOf, listOf, membersOf } from "../../state/member-list/testkit.ts";
import { ClaimFile } from "./claim-file.ts";
import { awaitCluster } from "./standby.ts";

const DRAWN = 7n;

/** The id that an empty process reports when it starts on a directory, with a and b listed. */
async function idAtStart(dir: string, name: string, drawn = DRAWN): Promise<bigint | undefined> {
  const disk = { claims: new ClaimFile(dir) };
  const stop = new AbortController();
  const observer = { name, list: listOf("ab"), pause: () => stop.abort() };
  const logger = { warn: () => {} };
  const options = { observer, disk, logger, drawId: () => drawn, signal: stop.signal };
  let reported: bigint | undefined;
  await awaitCluster(options as never, ({ id }) => {
    reported = id;
    stop.abort();
  });
  return reported;
}

/** A directory with a claim of a, as 1.1.0 wrote it. */
function withoutName(founders: string): string {
  const dir = freshDir();
  const fields = { id: idToHex(idOf("a")), founders: membersToJson(membersOf(founders)) };
  writeFileSync(join(dir, "member-claim"), JSON.stringify({ version: 1, ...fields }));
  return dir;
}

test("an empty process keeps its id, and a copy under another name draws its own", async () => {
  const dir = freshDir();
  assert.equal(await idAtStart(dir, "a", 1n), 1n);
  assert.equal(await idAtStart(dir, "a", 2n), 1n);
  assert.equal(await idAtStart(dir, "b", 3n), 3n);
});

test("a start under a name that is not listed neither reports nor replaces the claim", async () => {
  const dir = freshDir();
  await idAtStart(dir, "a", 1n);
  assert.equal(await idAtStart(dir, "typo"), undefined);
  assert.equal(await idAtStart(dir, "a"), 1n);
});

test("a copy that was made just before the original joined draws its own id", async () => {
  const dir = freshDir();
  const ids = { memberId: idOf("a"), clusterId: 1n };
  const start = { ids, members: membersOf("a"), isFounder: false, hasServed: false };
  await new ClaimFile(dir).write({ id: ids.memberId, name: "a", founders: [], start });
  assert.equal(await idAtStart(dir, "a"), ids.memberId);
  assert.equal(await idAtStart(dir, "b"), DRAWN);
});

test("a claim without a name is kept only by the founder that has promised with it", async () => {
  assert.equal(await idAtStart(withoutName("abc"), "a"), idOf("a"));
  assert.equal(await idAtStart(withoutName("abc"), "b"), DRAWN);
  assert.equal(await idAtStart(withoutName(""), "a"), DRAWN);
});
