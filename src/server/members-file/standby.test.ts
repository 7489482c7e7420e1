import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freshDir } from "../../../test/lib/processes.ts";
import { idToHex, membersToJson } from "../../state/cluster/index.ts";
import { idOf, membersOf } from "../../state/member-list/testkit.ts";
import { ClaimFile } from "./claim-file.ts";
import { awaitCluster } from "./standby.ts";

const DRAWN = 7n;

/** The id that an empty process reports when it starts on a directory. */
async function idAtStart(dir: string, name: string, drawn = DRAWN): Promise<bigint | undefined> {
  const disk = { claims: new ClaimFile(dir) };
  const options = { observer: { name }, disk, drawId: () => drawn, signal: AbortSignal.abort() };
  let reported: bigint | undefined;
  await awaitCluster(options as never, ({ id }) => (reported = id));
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

test("a claim without a name is kept only by the founder that has promised with it", async () => {
  assert.equal(await idAtStart(withoutName("abc"), "a"), idOf("a"));
  assert.equal(await idAtStart(withoutName("abc"), "b"), DRAWN);
  assert.equal(await idAtStart(withoutName(""), "a"), DRAWN);
});
