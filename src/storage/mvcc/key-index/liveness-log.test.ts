import assert from "node:assert/strict";
import { test } from "node:test";
import { LivenessLog } from "./liveness-log.ts";

test("the log does not answer for a revision after which it has overwritten an entry", () => {
  const log = new LivenessLog();
  log.add(2, 0, true);
  while (log.has(0)) log.add(3, 0, true);
  assert.deepEqual([log.entriesSince(1), log.entriesSince(2)], [undefined, log.end - 1]);
});
