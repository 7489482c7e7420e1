import assert from "node:assert/strict";
import { test } from "node:test";
import { startTestServer } from "../embedded/index.ts";

test("long JSON lists that are made at once in reused memory have the right values", async () => {
  await using server = await startTestServer();
  const post = async (path: string, body: object): Promise<any> => {
    const url = `http://${server.endpoints[0]!.replace("http://", "")}/v3/kv/${path}`;
    return (await fetch(url, { method: "POST", body: JSON.stringify(body) })).json();
  };
  const pairs = [..."abcdefghijklmnop"].map((letter) => ({
    key: btoa(letter),
    value: btoa(letter.repeat(100_000)),
  }));
  await Promise.all(pairs.map((pair) => post("put", pair)));
  const listFrom = async (first: number): Promise<void> => {
    const { kvs } = await post("range", { key: pairs[first]!.key, range_end: btoa("z") });
    const found = (kvs as typeof pairs).map(({ key, value }) => ({ key, value }));
    assert.deepEqual(found, pairs.slice(first));
  };
  await Promise.all([0, 3, 6].map(listFrom));
  await Promise.all([1, 4, 7].map(listFrom));
});
