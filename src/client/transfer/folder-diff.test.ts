import assert from "node:assert/strict";
import { test } from "node:test";
import type { api } from "../../wire/proto/index.ts";
import { compareFolders, type Folder } from "./folder-diff.ts";

function folder(prefix: string, values: Record<string, string>): Folder {
  const pairs = Object.entries(values).map(([name, value]) => ({
    key: Buffer.from(prefix + name),
    value: Buffer.from(value),
  }));
  return { prefix: Buffer.from(prefix), pairs: pairs as unknown as api.KeyValue[] };
}

test("a long comparison lets other work run", async (t) => {
  let nowMs = 0;
  t.mock.method(performance, "now", () => (nowMs += 10));
  const other = t.mock.fn();
  setImmediate(other);
  const { differences, equal } = await compareFolders(
    folder("staging/", { a: "1", b: "1", c: "1" }),
    folder("live/", { b: "1", c: "2", d: "1" }),
  );
  assert.equal(other.mock.callCount(), 1);
  assert.deepEqual([differences.map(({ name }) => String(name)), equal], [["a", "c", "d"], 1]);
});
