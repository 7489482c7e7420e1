import assert from "node:assert/strict";
import { test } from "node:test";
import type { PeerRoute } from "../calls.ts";
import { Forwarder } from "./forwarder.ts";

const MINUTE_MS = 60_000;
const ROUTE: PeerRoute = { urls: [], timeoutMs: 2 * MINUTE_MS, dialTimeoutMs: 1000 };

test("a reused connection is closed when it is idle, and not during a request", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const forwarder = new Forwarder(1n);
  t.after(() => forwarder.close());
  const routes: PeerRoute[] = [];
  for (const durationMs of [0, MINUTE_MS]) {
    await forwarder.send(ROUTE, async (route) => {
      routes.push(route);
      t.mock.timers.tick(durationMs);
      return { kind: "value", value: undefined };
    });
  }
  const [first, second] = routes as [PeerRoute, PeerRoute];
  assert.equal(second.agent, first.agent);
  assert.equal(second.signal!.aborted, false);
  t.mock.timers.tick(MINUTE_MS);
  assert.equal(second.signal!.aborted, true);
});
