// 200 test servers and a cluster leave the process as it was. Prints how soon they answer.
import assert from "node:assert/strict";
import { createHook } from "node:async_hooks";
import { once } from "node:events";
import { hash } from "node:crypto";
import { readdirSync } from "node:fs";
import { createServer } from "node:net";
import { setImmediate } from "node:timers/promises";

const SERVERS = 200;

const timers = new Set();
createHook({
  init: (id, type) => type === "Timeout" && timers.add(id),
  destroy: (id) => timers.delete(id),
}).enable();

async function stateOfProcess() {
  // Node reports the end of a timer or a socket in a later turn.
  for (let turn = 0; turn < 3; turn++) await setImmediate();
  return {
    timers: timers.size,
    resources: process.getActiveResourcesInfo(),
    descriptors: readdirSync("/proc/self/fd"),
    files: readdirSync("."),
    listeners: process.eventNames().map((name) => [name, process.listenerCount(name)]),
    title: process.title,
    // A failure prints these values, and variables may hold secrets.
    environment: hash("sha256", JSON.stringify(process.env)),
    globals: Reflect.ownKeys(globalThis),
  };
}

// Node keeps a spare file descriptor from its first socket on.
await once(
  createServer().listen(0, "127.0.0.1", function () {
    this.close();
  }),
  "close",
);
const before = await stateOfProcess();
const { connect } = await import("quord/client");
const { cluster, startTestServer } = await import("quord/testing");

/** Resolves to the milliseconds from the start to the answer of a put. */
async function use(start) {
  const began = performance.now();
  const server = await start();
  const client = connect({ endpoints: server.endpoints });
  assert.equal((await client.put("a", "1")).revision, 2);
  const ms = performance.now() - began;
  await client.lease();
  await client.close();
  await server.close();
  return ms;
}

const times = [];
for (let i = 0; i < SERVERS; i++) {
  times.push(await use(() => startTestServer({ port: i % 2 === 0 ? 0 : false })));
}
const three = await use(() => cluster(3));
assert.deepEqual(await stateOfProcess(), before);
const median = times.toSorted((a, b) => a - b)[SERVERS / 2];
const figures = Object.entries({ first: times[0], median, "cluster(3)": three });
console.log(process.version, figures.map(([name, ms]) => `${name} ${ms.toFixed(1)} ms`).join(", "));
