import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { test } from "node:test";
import type { Local } from "./local.ts";
import { Prober } from "./prober.ts";
import { RecordingLogger, transportOptions } from "./testkit.ts";

test("a healthy peer gets new connections only before a check, which still finds a failure", async (t) => {
  let status = 200;
  const peer = createServer((socket) => {
    const body = JSON.stringify({ OK: true, Now: new Date().toISOString() });
    const reply = `HTTP/1.1 ${status} X\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
    socket.once("data", () => socket.write(reply));
    // The prober closes the connection when it has read the reply.
    socket.on("close", () => peer.emit("probed"));
  }).listen(0, "127.0.0.1");
  t.after(() => peer.close());
  await once(peer, "listening");
  const urls = [`http://127.0.0.1:${(peer.address() as AddressInfo).port}`];

  t.mock.timers.enable({ apis: ["setTimeout", "setInterval"] });
  let second = 0;
  const probedAt: number[] = [];
  // Each probe reads the guard's text as it begins.
  const guard = {
    get text(): string {
      probedAt.push(second);
      return "";
    },
  };
  const logger = new RecordingLogger();
  const metrics = { roundTripSeconds: { observe: () => {} } };
  const ids = { memberId: 1n, clusterId: 2n };
  const local = { ...transportOptions([], { logger }), ...ids, metrics, guard } as unknown as Local;
  const prober = new Prober(local, { id: 3n, urls }, "ROUND_TRIPPER_RAFT_MESSAGE");
  t.after(() => prober.stop());
  const warnedAt: number[] = [];
  while (++second <= 72) {
    if (second === 36) status = 500;
    t.mock.timers.tick(1000);
    if (probedAt.at(-1) === second) await once(peer, "probed");
    if (logger.kept.splice(0).join().includes("unhealthy status")) warnedAt.push(second);
  }
  assert.deepEqual(probedAt, [4, 32, 60, 64, 68, 72]);
  assert.deepEqual(warnedAt, [65, 70]);
});
