import assert from "node:assert/strict";
import { test } from "node:test";
import { ELECTION_MS, newWorld } from "./testkit.ts";

test("a leader that stops hands the lead to the connected voter with most of the log", async () => {
  const { transfer, lines, asked } = newWorld({ 1: 9, 2: 5, 3: 8, 4: 9 });
  await transfer.beforeStop();
  assert.deepEqual(asked, [3n]);
  assert.deepEqual(lines, ["leadership transfer starting", "leadership transfer finished"]);
});

test("who does not lead stops without further ado", async () => {
  const { leadership, transfer, asked } = newWorld({ 1: 9, 2: 9 });
  leadership.change({ lead: 2n, role: "follower" });
  await transfer.beforeStop();
  assert.deepEqual(asked, []);
});

test("where nobody is connected there is nobody to hand the lead to", async () => {
  const { transfer, lines, asked, now } = newWorld({ 1: 9 });
  await transfer.beforeStop();
  assert.deepEqual([asked, lines, now()], [[], ["leadership transfer failed"], 0]);
});

test("a successor that stops, too, is waited for no longer than raft tries", async () => {
  const { transfer, lines, now } = newWorld({ 1: 9, 2: 9, 3: 9 }, { takesOver: false });
  await transfer.beforeStop();
  assert.deepEqual(lines.at(-1), "leadership transfer failed");
  assert.ok(now() > ELECTION_MS && now() <= 2 * ELECTION_MS + 100, `${now()} ms`);
});

test("a leader that resigns asks one voter after the other, and keeps the lead if none takes it", async () => {
  const { leadership, transfer, asked } = newWorld({ 2: 5, 3: 8, 4: 9 }, { takesOver: false });
  const resigning = transfer.resign([2n, 3n]);
  assert.ok(transfer.isResigning);
  await resigning;
  assert.deepEqual([asked, leadership.isOwn, transfer.isResigning], [[3n, 2n], true, false]);
});

test("a leader stops resigning when another leads", async () => {
  const { transfer, asked } = newWorld({ 2: 5, 3: 8 });
  await transfer.resign([2n, 3n]);
  assert.deepEqual(asked, [3n]);
});
