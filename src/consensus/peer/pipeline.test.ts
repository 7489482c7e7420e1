import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Local, Remote } from "./local.ts";
import { PIPELINE_BYTES_MAX, Pipeline } from "./pipeline.ts";
import { messageOf, RecordingLogger, transportOptions } from "./testkit.ts";

test("a pipeline that is full of bytes has room again when its requests have ended", async () => {
  let failures = 0;
  const metrics = { sendFailures: { add() {} } };
  const options = transportOptions([], { logger: new RecordingLogger() });
  const local = { ...options, metrics, memberId: 1n, clusterId: 2n } as unknown as Local;
  const remote = { id: 3n, urls: { pick: () => "", failed() {} } } as unknown as Remote;
  const agent = (): never => {
    throw new Error("no connection");
  };
  const pipeline = new Pipeline(local, remote, agent, () => failures++);
  const large = messageOf({ type: 0, context: new Uint8Array(PIPELINE_BYTES_MAX / 4) });
  for (const round of [1, 2]) {
    // Four messages are being sent, and four wait.
    for (let i = 0; i < 9; i++) assert.equal(pipeline.send(large), i < 8);
    await nextTurn();
    assert.equal(failures, 8 * round);
  }
  pipeline.stop();
  assert.equal(pipeline.send(large), false);
});
