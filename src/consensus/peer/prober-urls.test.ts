import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Local } from "./local.ts";
import { Prober } from "./prober.ts";
import { RecordingLogger, transportOptions } from "./testkit.ts";

test("after each failed probe, the prober takes the peer's next URL", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout", "setInterval"] });
  const metrics = { roundTripSeconds: { observe: () => {} } };
  const options = transportOptions([], { logger: new RecordingLogger() });
  const local = { ...options, metrics, memberId: 1n, clusterId: 2n } as unknown as Local;
  const taken: number[] = [];
  const urls: string[] = [];
  for (const i of [0, 1, 2]) Object.defineProperty(urls, i, { get: () => String(taken.push(i)) });
  const prober = new Prober(local, { id: 3n, urls }, "ROUND_TRIPPER_SNAPSHOT", () => {
    throw new Error("no connection");
  });
  t.after(() => prober.stop());
  for (let probe = 0; probe < 4; probe++) {
    t.mock.timers.tick(4000);
    await nextTurn();
  }
  assert.deepEqual(taken, [0, 1, 2, 0]);
});
