import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import fc from "fast-check";
import { encodeEndpoint, HEARTBEATS_PER_TTL, lease } from "../../client/index.ts";
import { UnavailableError } from "../api/errors.ts";
import type { Entry } from "../api/keys.ts";
import type { Core } from "../core.ts";
import { HeartbeatMonitor } from "./heartbeat-monitor.ts";

const STEP_MS = 50;
/** A new leader gives each lease its TTL and an election timeout. */
const EXTENSION_MS = 1_000;

interface Story {
  readonly ttl: number;
  readonly killedAt: number;
  readonly leaderLostAt: number;
  readonly electionMs: number;
}

/** Plays stories on a model of a cluster and an instance. Returns when the instance is dropped. */
function simulator(t: TestContext): (story: Story) => Promise<number> {
  let now = 0;
  t.mock.timers.enable({ apis: ["setTimeout"] });
  t.mock.method(performance, "now", () => now);
  return async ({ ttl, killedAt, leaderLostAt, electionMs }) => {
    const [ttlMs, electedAt] = [ttl * 1_000, leaderLostAt + electionMs];
    let [term, written, expiresAt, beatAt] = [2, 2, ttlMs - 1, 0];
    const isAway = () => now >= leaderLostAt && term === 2;
    const record = () => encodeEndpoint({ address: "a:1", metadata: null, term: written });
    const call = async (method: unknown) => {
      if (isAway()) throw new UnavailableError("no leader", 14, false);
      if (method !== lease.timeToLive) return { kvs: [{ value: record() }] };
      return {
        header: { raftTerm: term },
        TTL: Math.floor((expiresAt - now) / 1_000),
        grantedTTL: ttl,
      };
    };
    now = 0;
    const monitor = new HeartbeatMonitor(
      { call } as unknown as Core,
      { bytes: record(), lease: 1n } as Entry,
      () => {},
    );
    try {
      for (; now < electedAt + 3 * ttlMs; now += STEP_MS) {
        if (term === 2 && now >= electedAt) [term, expiresAt] = [3, now + ttlMs + EXTENSION_MS];
        if (now >= beatAt && now < killedAt && !isAway()) {
          [written, expiresAt, beatAt] = [term, now + ttlMs - 1, now + ttlMs / HEARTBEATS_PER_TTL];
        }
        t.mock.timers.tick(STEP_MS);
        await turn();
        if (monitor.isDead || (now > expiresAt && !isAway())) return now;
      }
      return Infinity;
    } finally {
      monitor.stop();
    }
  };
}

const ttls = fc.constantFrom(3, 4, 5, 6, 7, 10, 20);
const fraction = fc.integer({ min: 0, max: 100 }).map((percent) => percent / 100);

test("a killed instance is dropped within its TTL and a second, whenever the leader fails", async (t) => {
  const play = simulator(t);
  const property = fc.asyncProperty(ttls, fraction, fraction, fraction, async (ttl, a, b, c) => {
    const killedAt = ttl * 1_000 * (1 + a);
    const electionMs = c * Math.min(2_500, ttl * 500);
    const story = {
      ttl,
      killedAt,
      leaderLostAt: killedAt + ttl * 1_000 * (2 * b - 0.9),
      electionMs,
    };
    const tookMs = (await play(story)) - killedAt;
    assert.ok(tookMs > 0 && tookMs <= (ttl + 1) * 1_000, `${tookMs} ms`);
  });
  await fc.assert(property, { numRuns: 100 });
});

test("a living instance is never dropped, however long the cluster is away", async (t) => {
  const play = simulator(t);
  const property = fc.asyncProperty(ttls, fraction, fraction, async (ttl, a, b) => {
    const story = { ttl, killedAt: Infinity, leaderLostAt: a * 10_000, electionMs: b * 30_000 };
    assert.equal(await play(story), Infinity);
  });
  await fc.assert(property, { numRuns: 30 });
});
