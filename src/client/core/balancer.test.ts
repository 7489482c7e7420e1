import assert from "node:assert/strict";
import { test } from "node:test";
import { Balancer } from "./balancer.ts";
import type { ClientConnection } from "./calls/connection.ts";

test("a TLS error fails anonymous calls at once, but not after the server was repaired", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const connection = { usable: true, close() {} } as ClientConnection;
  let dial = (): Promise<ClientConnection> => Promise.reject(new Error("x509: it has expired"));
  const balancer = new Balancer({
    endpoints: ["https://127.0.0.1:1", "https://127.0.0.1:2"],
    dial: () => dial(),
    hidesCertificate: true,
    keepAliveMs: 0,
    keepAliveTimeoutMs: 0,
    tls: undefined,
    receiveBytesMax: 1,
    sendBytesMax: 1,
  });
  t.after(() => balancer.close());
  const call = async (): Promise<void> => {
    while (balancer.pick() === undefined) await balancer.wait({});
  };
  for (const pauseMs of [0, 1000, 1000]) {
    await assert.rejects(call(), /has expired/);
    t.mock.timers.tick(pauseMs);
  }
  dial = async () => connection;
  await assert.doesNotReject(call());
});
