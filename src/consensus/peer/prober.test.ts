import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Local } from "./local.ts";
import { Prober } from "./prober.ts";
import { RecordingLogger, transportOptions } from "./testkit.ts";

test("a peer that is not reached is in the log with Go's times and reasons", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout", "setInterval"] });
  const logger = new RecordingLogger();
  const metrics = { roundTripSeconds: { observe: () => {} } };
  const local = { ...transportOptions([], { logger }), metrics, memberId: 1n, clusterId: 2n };
  const peer = { id: 0xabn, urls: ["http://127.0.0.1:1"] };
  const prober = new Prober(local as unknown as Local, peer, "ROUND_TRIPPER_SNAPSHOT");
  t.mock.timers.tick(4000);
  const facts = {
    "round-tripper-name": "ROUND_TRIPPER_SNAPSHOT",
    "remote-peer-id": "ab",
    rtt: "0s",
    error: "dial tcp 127.0.0.1:1: connect: connection refused",
  };
  const wanted = `prober detected unhealthy status ${JSON.stringify(facts)}`;
  // The connection is refused in a later turn. Before that, there is no reason in the log.
  for (let turn = 0; turn < 10_000 && !logger.kept.includes(wanted); turn++) {
    await nextTurn();
    t.mock.timers.tick(turn % 100 === 99 ? 5000 : 0);
  }
  prober.stop();
  assert.ok(logger.kept.includes(wanted), logger.kept.join("\n"));
});
