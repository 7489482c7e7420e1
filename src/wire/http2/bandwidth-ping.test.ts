import assert from "node:assert/strict";
import { test } from "node:test";
import { BANDWIDTH_PING, BandwidthPing, PROMPT_PINGS } from "./bandwidth-ping.ts";

/** A connection after its first pings, which must not be held. */
function fixture(): { ping: BandwidthPing; pongs: Uint8Array[] } {
  const pongs: Uint8Array[] = [];
  const ping = new BandwidthPing((payload) => pongs.push(payload));
  for (let i = 0; i < PROMPT_PINGS; i++) assert.equal(ping.take(BANDWIDTH_PING, 0), false);
  return { ping, pongs };
}

test("on a connection that carries little, the ping is answered once, after five seconds", () => {
  const { ping, pongs } = fixture();
  assert.ok(ping.take(BANDWIDTH_PING, 1000));
  ping.sentData(1000);
  ping.answerIfDue(5999);
  assert.equal(pongs.length, 0);
  for (const nowMs of [6000, 20_000]) ping.answerIfDue(nowMs);
  assert.deepEqual(pongs, [BANDWIDTH_PING]);
});

test("data that could widen the client's window is measured at once, before or after the ping", () => {
  const { ping, pongs } = fixture();
  ping.sentData(43_000);
  ping.take(BANDWIDTH_PING, 0);
  assert.equal(pongs.length, 1);
  ping.take(BANDWIDTH_PING, 0);
  assert.equal(pongs.length, 1);
  ping.sentData(43_000);
  ping.answerIfDue(0);
  assert.equal(pongs.length, 2);
});

test("keepalive pings, and a second ping beside a held one, are left to the caller", () => {
  const { ping } = fixture();
  const payloads = [new Uint8Array(8), BANDWIDTH_PING, BANDWIDTH_PING];
  assert.deepEqual(
    payloads.map((payload) => ping.take(payload, 0)),
    [false, true, false],
  );
});
