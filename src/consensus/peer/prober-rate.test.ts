import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { newAgent } from "./http/call.ts";
import type { Local } from "./local.ts";
import { Prober } from "./prober.ts";
import { RecordingLogger, transportOptions } from "./testkit.ts";

/** From which second on something is wrong. */
interface Faults {
  readonly newConnections?: number;
  readonly allConnections?: number;
  readonly streams?: number;
}

/** Runs both probers of a peer. Returns what the one without an agent did, by seconds. */
async function probeFor(t: TestContext, seconds: number, faults: Faults) {
  let second = 0;
  const has = (fault: keyof Faults): boolean => second >= (faults[fault] ?? Infinity);
  const seen = { probedAt: [] as number[], warnedAt: [] as number[], roundTrips: [] as number[] };
  let unanswered = 0;
  const server = createServer({ keepAliveTimeout: 0 }, ({ headers }, response) => {
    const isNew = headers.connection === "close";
    if (isNew) seen.probedAt.push(second);
    response.statusCode = has("allConnections") || (isNew && has("newConnections")) ? 500 : 200;
    response.end(JSON.stringify({ OK: true, Now: new Date().toISOString() }));
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const peer = { id: 3n, urls: [`http://127.0.0.1:${(server.address() as AddressInfo).port}`] };

  const diagnostics = process.getBuiltinModule("node:diagnostics_channel");
  const begun = (message: unknown): void => {
    unanswered++;
    (message as { request: NodeJS.EventEmitter }).request.once("close", () => unanswered--);
  };
  diagnostics.subscribe("http.client.request.created", begun);
  t.mock.timers.enable({ apis: ["setTimeout", "setInterval"] });
  const logger = new RecordingLogger();
  const observe = (_id: bigint, roundTrip: number) => seen.roundTrips.push(roundTrip);
  const own = { memberId: 1n, clusterId: 2n, metrics: { roundTripSeconds: { observe } } };
  const local = { ...transportOptions([], { logger }), ...own } as unknown as Local;
  const agent = newAgent({ keepsThem: true });
  const kept = new Prober(local, peer, "ROUND_TRIPPER_SNAPSHOT", { agent: () => agent });
  const standIn = () => (has("streams") ? undefined : kept);
  const fresh = new Prober(local, peer, "ROUND_TRIPPER_RAFT_MESSAGE", { standIn });
  t.after(() => {
    diagnostics.unsubscribe("http.client.request.created", begun);
    for (const prober of [kept, fresh]) prober.stop();
    agent.destroy();
    server.close();
  });
  const isAnswered = (): boolean => unanswered === 0;
  while (++second <= seconds) {
    t.mock.timers.tick(1000);
    do await nextTurn();
    while (!isAnswered());
    if (/unhealthy.*RAFT_MESSAGE/.test(logger.kept.splice(0).join("\n")))
      seen.warnedAt.push(second);
  }
  return seen;
}

test("a healthy peer gets a new connection in five minutes, and two round trips in 30 s", async (t) => {
  const { probedAt, warnedAt, roundTrips } = await probeFor(t, 310, {});
  assert.deepEqual([probedAt, warnedAt], [[4, 304], []]);
  assert.equal(roundTrips.length, 2 * 11);
  assert.ok(new Set(roundTrips).size > 11 + 2, "the round trips follow the kept connection");
});

test("a fault of new connections is found although the kept one works", async (t) => {
  const { probedAt, warnedAt } = await probeFor(t, 312, { newConnections: 10 });
  assert.deepEqual(probedAt, [4, 304, 308, 312]);
  assert.deepEqual(warnedAt, [305, 310]);
});

test("when the kept connection fails, the next probe opens a new one", async (t) => {
  const { probedAt, warnedAt } = await probeFor(t, 35, { allConnections: 22 });
  assert.deepEqual([probedAt, warnedAt], [[4, 28, 32], [35]]);
});

test("without a stream, each probe opens a new connection", async (t) => {
  const { probedAt, warnedAt } = await probeFor(t, 35, { newConnections: 22, streams: 22 });
  assert.deepEqual([probedAt, warnedAt], [[4, 24, 28, 32], [35]]);
});
