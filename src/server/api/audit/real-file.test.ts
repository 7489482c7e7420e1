/** The writer of a real audit file has to keep up with a member, so nothing here is simulated. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { freshDir } from "../../../../test/lib/processes.ts";
import { textToBytes as bytes } from "../../../common/base/index.ts";
import { openAuditLog } from "../../../common/observe/index.ts";
import { policyKey } from "../../../wire/policy/index.ts";
import { api } from "../../../wire/proto/index.ts";
import { TestServer } from "../../serve/testkit.ts";

test("45,000 quick calls give 45,000 lines", async (t) => {
  const path = join(freshDir(), "audit.log");
  const log = openAuditLog(path, undefined);
  const server = await TestServer.start(freshDir(), [], log);
  t.after(() => server.stop());
  const value = bytes('{"version":1,"prefix":"shop/","audit":"all"}');
  await server.call("KV/Put", [api.PutRequest, { key: policyKey("shop"), value }], api.PutResponse);
  for (let i = 0; i < 45_000; i++) {
    const request = { key: bytes(`shop/${i}`), serializable: true };
    server.begin("/etcdserverpb.KV/Range", [api.RangeRequest, request]);
    if (i % 50 === 0) await nextTurn();
  }
  // With a clock that stands still, `close` waits for a slow disk.
  const now = performance.now();
  t.mock.method(performance, "now", () => now);
  assert.deepEqual([await log.close(), log.dropped], [0, 0]);
  const lines = readFileSync(path, "utf8").trimEnd().split("\n");
  assert.equal(lines.length, 45_000);
  assert.ok(lines.every((line, i) => line.includes(`"shop/${i}"`)));
});
