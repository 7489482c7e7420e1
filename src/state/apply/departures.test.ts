import assert from "node:assert/strict";
import { test } from "node:test";
import { Bench, ENABLE_AUTH, keys } from "./testkit.ts";

test("a key that one txn deletes and puts again survives a compaction at that revision", () => {
  const bench = new Bench();
  const { key } = keys("b");
  bench.put("b");
  bench.txn({ requestDeleteRange: keys("a-\0") }, { requestPut: { key } });
  assert.equal(bench.compact(3), "done");
  Array.from(bench.state.store.runCompaction());
  assert.ok(bench.state.store.get(key));
  assert.ok(bench.restart().store.get(key));
});

test("permissions with one key keep their order in a large role, as in earlier releases", () => {
  const bench = new Bench();
  const rangesOf = (starts: string) => [...starts].flatMap((key) => [key, `${key}-z`].map(keys));
  bench.setUp(...ENABLE_AUTH, { authRoleAdd: { name: "large" } });
  for (const perm of rangesOf("hcjafdbgie"))
    bench.setUp({ authRoleGrantPermission: { name: "large", perm } });
  const textOf = ({ key, rangeEnd }: ReturnType<typeof keys>) => [...key, ...rangeEnd].join();
  const stored = bench.restart().auth.permissionsOf("large")!;
  assert.deepEqual(stored.map(textOf), rangesOf("abcdefghij").map(textOf));
});
