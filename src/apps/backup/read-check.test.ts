import assert from "node:assert/strict";
import { test } from "node:test";
import { type DataObject, RunWriter, StoreError } from "../../storage/archive/index.ts";
import { CLUSTER, inMemory, ship, snap } from "../../storage/archive/testkit.ts";
import { ReadCheck } from "./read-check.ts";

/** A snapshot and 30 segments, of which one cannot be read. */
async function setUp() {
  const archive = inMemory();
  const writer = new RunWriter(archive, CLUSTER);
  const objects: DataObject[] = [await snap(writer, 1)];
  for (let index = 2; index < 32; index++) objects.push(await ship(writer, index, index));
  archive.store.objects.delete(objects[20]!.name);
  return { store: archive.store, objects, check: new ReadCheck(archive) };
}

test("each check costs a few reads, and every segment gets its turn", async () => {
  const { store, objects, check } = await setUp();
  for (let turn = 0; turn < 9; turn++) assert.equal(await check.lossAmong(objects, 3), undefined);
  assert.equal(store.gets, 9 * 4);
  assert.equal(await check.lossAmong(objects, 3), `${objects[20]!.name} is missing`);
});

test("an object that looks unreadable is read at once, and only that read decides", async () => {
  const { objects, check } = await setUp();
  const marked = (at: number): DataObject[] =>
    objects.with(at, { ...objects[at]!, looksUnreadable: true });
  assert.equal(await check.lossAmong(marked(19), 3), undefined);
  assert.match((await check.lossAmong(marked(20), 3))!, /is missing/);
});

test("a store that is away has lost nothing", async () => {
  const { store, objects, check } = await setUp();
  const away = (): Promise<never> => Promise.reject(new StoreError("unavailable", "away"));
  [store.peek, store.sizeOf] = [away, away];
  await assert.rejects(check.lossAmong(objects, 3), /away/);
});

test("a read that fails for a moment is no loss, but one that keeps failing is", async (t) => {
  const { store, objects, check } = await setUp();
  const fail = (): Promise<never> => Promise.reject(new StoreError("unavailable", "I/O error"));
  t.mock.method(store, "peek", fail, { times: 1 });
  assert.equal(await check.lossAmong(objects, 3), undefined);
  store.peek = fail;
  assert.equal(await check.lossAmong(objects, 3), "I/O error");
});
