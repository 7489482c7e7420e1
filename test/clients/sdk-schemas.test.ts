/** `quord/client` under a schema. The members of `src/client/sdk` tests may lack the validator. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { z } from "zod";
import { op, watchConfig } from "../../src/client/sdk/index.ts";
import { startFixture } from "../lib/clients/fixture.ts";

const BY_SCHEMA = { name: "PolicyError", policy: "shop", rule: "schema" };

test("a burst under a schema passes, in the order in which it was sent", async (t) => {
  const { client } = (await startFixture(t)).fixture;
  const patient = { timeoutMs: 300_000 };
  const schema = { additionalProperties: { pattern: "^a" } };
  await client.policies.set("shop", { prefix: "shop/", schema });
  const writes = [
    (value: string) => client.put("shop/a", value, patient),
    (value: string) => client.put("free", value, patient),
    (value: string) => client.txn().do(op.put("shop/b", value)).commit(patient),
    () => client.delete("shop/a", patient),
  ];
  const results = await Promise.all(
    Array.from({ length: 4000 }, (_, at) => writes[at % 4]!("a".repeat(1 + ((at * 997) % 5000)))),
  );
  const first = results[0]!.revision;
  assert.equal(
    results.findIndex(({ revision }, at) => revision !== first + at),
    -1,
  );

  const lease = await client.lease();
  await Promise.all([
    assert.rejects(client.put("shop/a", "b"), BY_SCHEMA),
    client.put("shop/a", "a", { lease }),
    lease.revoke(),
  ]);
  assert.equal(await client.get("shop/a"), undefined);
});

test("a schema keeps its integers of 64 bits when it is read and set again", async (t) => {
  const { client } = (await startFixture(t)).fixture;
  const schema = { type: "integer", maximum: 2n ** 63n - 1n };
  await client.policies.set("shop", { prefix: "id", schema });
  await client.policies.set("shop", (await client.policies.get("shop"))!.policy!);
  await client.put("id", `${2n ** 63n - 1n}`);
  await assert.rejects(client.put("id", `${2n ** 63n}`), BY_SCHEMA);
});

test("a long number or a deep value that the program's policy lets pass is read", async (t) => {
  const { client } = (await startFixture(t)).fixture;
  const Ruled = z.object({ size: z.number(), free: z.unknown().optional() });
  await client.policies.set("ruled", { prefix: "ruled/", schema: z.toJSONSchema(Ruled) });
  for (const text of [
    "9007199254740992",
    "9223372036854775808",
    `${1e20}`,
    "1234567890123456800",
  ]) {
    await client.txn().do(op.put("ruled/size", text), op.put("ruled/free", text)).commit();
    await using config = await watchConfig(client, "ruled/", Ruled);
    assert.deepEqual(config.value, { size: Number(text), free: text });
  }
  await assert.rejects(client.put("ruled/size", "9007199254740993"), /must be number/);
  await client.delete("ruled/free");
  await client.put("ruled/free/a", `${'{"a":'.repeat(998)}1${"}".repeat(998)}`);
  await client.put(`ruled/free${"/b".repeat(999)}`, "1");
  await (await watchConfig(client, "ruled/", Ruled)).close();
});
