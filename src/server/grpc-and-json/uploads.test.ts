import assert from "node:assert/strict";
import { test } from "node:test";
import { MockTimers } from "../../common/timers/testkit.ts";
import { type Upload, Uploads } from "./uploads.ts";

const MIB = 1024 * 1024;

class Client implements Upload {
  readonly bytesMax = 10 * MIB;
  readonly #uploads: Uploads;
  length = 0;
  state: "sending" | "paused" | "dropped" = "sending";

  constructor(uploads: Uploads, firstBytes: number) {
    this.#uploads = uploads;
    this.send(firstBytes);
  }

  send(bytes: number): void {
    this.length += bytes;
    this.#uploads.grew(this);
  }

  pause(ready: () => void): void {
    this.state = "paused";
    ready();
  }

  resume(): void {
    this.state = "sending";
  }

  drop(): void {
    this.state = "dropped";
  }
}

const start = (uploads: Uploads, count: number, bytes: number): Client[] =>
  Array.from({ length: count }, () => new Client(uploads, bytes));

const countOf = (clients: readonly Client[], state: Client["state"]): number =>
  clients.filter((client) => client.state === state).length;

test("a gigabyte of uploads that advance together all arrive, within a small part of that memory", () => {
  const uploads = new Uploads();
  const open = new Set(start(uploads, 500, MIB / 16));
  for (let round = 0; round < 5000; round++) {
    for (const client of open) {
      if (client.state === "sending") client.send(MIB / 16);
      if (client.length === 2 * MIB && open.delete(client)) uploads.remove(client);
    }
    assert.ok([...open].reduce((sum, { length }) => sum + length, 0) < 80 * MIB);
  }
  assert.equal(open.size, 0);
});

test("an upload passes any number of stalled ones, of which the longest silent are dropped", async (t) => {
  const time = new MockTimers(t);
  const uploads = new Uploads();
  const stalled = start(uploads, 200, MIB);
  const moving = new Client(uploads, MIB);
  for (let i = 0; i < 30; i++) {
    await time.pass(250);
    moving.send(MIB / 16);
    assert.equal(moving.state, "sending");
  }
  assert.deepEqual([stalled[0]!.state, countOf(stalled, "sending")], ["dropped", 125]);
});

test("what arrives in spite of a pause is bounded", () => {
  const clients = start(new Uploads(), 400, MIB);
  assert.deepEqual([countOf(clients, "sending"), countOf(clients, "paused")], [40, 256]);
});

test("an upload gets a turn while slow ones have all slots", async (t) => {
  const time = new MockTimers(t);
  const uploads = new Uploads();
  start(uploads, 32, MIB);
  const slow = start(uploads, 8, MIB);
  const fast = new Client(uploads, MIB);
  assert.equal(fast.state, "paused");
  for (const client of slow) client.send(MIB / 16);
  await time.pass(250);
  fast.send(MIB);
  assert.deepEqual([fast.state, countOf(slow, "sending")], ["sending", 8]);
});

test("slow uploads that take turns all arrive", async (t) => {
  const time = new MockTimers(t);
  const uploads = new Uploads();
  const open = new Set(start(uploads, 500, MIB / 16));
  for (let round = 0; round < 700; round++) {
    for (const client of open) {
      if (client.state === "sending") client.send(MIB / 4);
      if (client.length > 2 * MIB && open.delete(client)) uploads.remove(client);
    }
    await time.pass(250);
  }
  assert.equal(open.size, 0);
});

for (const isMemoryShort of [false, true]) {
  const outcome = isMemoryShort ? "get no more memory while that is short" : "all arrive in 3 s";
  test(`90 MiB behind a proxy that stops at the first paused upload ${outcome}`, async (t) => {
    const time = new MockTimers(t);
    const uploads = new Uploads();
    uploads.isMemoryShort = () => isMemoryShort;
    const clients = start(uploads, 90, MIB / 16);
    const parts = Array.from({ length: 15 }, () => clients).flat();
    for (let round = 0; round < 12; round++) {
      while (parts[0]?.state === "sending") parts.shift()!.send(MIB / 16);
      await time.pass(250);
    }
    assert.equal(countOf(clients, "dropped"), 0);
    assert.ok(isMemoryShort ? parts.length > 700 : parts.length === 0, `${parts.length} are left`);
  });
}

test("while memory is short, stalled uploads keep at most a quarter of its limit", async (t) => {
  const time = new MockTimers(t);
  const uploads = new Uploads();
  uploads.memoryLimitBytes = () => 400 * MIB;
  const clients = start(uploads, 75, MIB);
  await time.pass(1000);
  clients.push(...start(uploads, 175, MIB));
  assert.equal(countOf(clients, "dropped"), 0);
  uploads.isMemoryShort = () => true;
  clients.push(...start(uploads, 1, MIB));
  assert.equal(clients.length - countOf(clients, "dropped"), 100);
  assert.notEqual(clients.at(-1)!.state, "dropped");
});
