// `npm run suite -- members-file` has the other scenarios with real processes.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Fixture } from "./listed-testkit.ts";

test("a cluster needs all founders, replaces a lost disk, and never guesses after two", async (t) => {
  const cluster = await Fixture.of(t, "abc");
  await cluster.start("ab");
  await cluster.waits("a", "founders", /b is empty; c does not answer/);
  assert.equal((await cluster.page("a", "/livez"))?.status, 200);
  assert.equal((await cluster.page("a", "/readyz"))?.status, 503);
  const metrics = await (await cluster.page("a", "/metrics"))!.text();
  assert.match(metrics, /^quord_members_waiting\{reason="founders"\} 1$/m);
  await cluster.start("c");
  const before = await cluster.voters("abc");
  await cluster.put("a");

  await cluster.wipe("b");
  await cluster.start("b");
  const after = await cluster.voters("abc", "b");
  assert.deepEqual(after, { ...before, b: after["b"] });
  assert.notEqual(after["b"], before["b"]);
  await cluster.hasKey("b");

  await cluster.wipe("ab");
  await cluster.start("ab");
  for (const name of "abc") await cluster.waits(name, "no-quorum", /a is empty; b is empty; c has/);
  assert.ok(!existsSync(join(cluster.root, "a/member/snap/db")));

  await cluster.kill("c");
  await cluster.start("c", "--force-new-cluster");
  assert.equal((await cluster.voters("abc", "c"))["c"], before["c"]);
  await cluster.hasKey("a");
});
