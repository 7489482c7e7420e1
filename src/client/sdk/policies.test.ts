import assert from "node:assert/strict";
import { test } from "node:test";
import { z } from "zod";
import { cluster } from "../../server/embedded/index.ts";
import { InvalidArgumentError, PolicyError } from "./index.ts";
import { Fixture, startFixture } from "../../../test/lib/clients/fixture.ts";

const refusedBy = (rule: string) => (error: unknown) =>
  error instanceof PolicyError && error.policy === "shop" && error.rule === rule;

test("a refusal names its policy and its rule, and is not retried", async (t) => {
  const { client } = (await startFixture(t)).fixture;
  const { policies } = client;
  const policy = { prefix: "shop/", maxKeys: 1, maxDelete: 0 };
  assert.equal((await policies.set("shop", policy, { dryRun: true })).revision, undefined);
  assert.equal(await policies.get("shop"), undefined);
  await policies.set("shop", policy);
  assert.deepEqual((await policies.get("shop"))?.policy, { ...policy, mode: "enforce" });
  await client.put("shop/a", "1");
  await assert.rejects(client.put("shop/b", ""), refusedBy("maxKeys"));
  await assert.rejects(
    client.update("shop/b", () => ""),
    refusedBy("maxKeys"),
  );
  await assert.rejects(client.lock("shop/lock"), refusedBy("maxKeys"));
  await assert.rejects(client.namespace("shop/").delete("a"), refusedBy("maxDelete"));
  assert.equal((await policies.list())[0]!.use!.violations, 4);
  const { prefixes } = await client.usage();
  assert.equal(prefixes.find(({ prefix }) => prefix === "shop/")?.keys, 1);
  assert.deepEqual([await policies.delete("shop"), await policies.delete("shop")], [true, false]);
  await client.put("shop/b", "");
});

test("a wrong policy is not written", async (t) => {
  const { policies } = (await startFixture(t)).fixture.client;
  await assert.rejects(policies.set("a/b", { prefix: "" }), InvalidArgumentError);
  await assert.rejects(policies.set("a", { prefix: "", maxKeys: Number.NaN }), /maxKeys must be/);
  await assert.rejects(policies.set("a", { prefix: "", schema: z.object({}) }), /toJSONSchema/);
  assert.deepEqual(await policies.list(), []);
});

test("set waits for all members, and names the one that is down", async (t) => {
  const servers = await cluster(3);
  const { client } = new Fixture({ endpoints: servers.endpoints });
  t.after(() => client.close().then(() => servers.close()));
  const states = async () =>
    (await client.policies.set("a", { prefix: "a/", maxKeys: 0 })).members.map((m) => m.state);
  assert.deepEqual(await states(), ["ready", "ready", "ready"]);
  const leader = await servers.leader();
  await servers.members.find((member) => member !== leader)!.kill();
  await client.get("a");
  assert.deepEqual((await states()).toSorted(), ["ready", "ready", "unknown"]);
});

for (const [rule, policy] of [
  ["maxBytes", { prefix: "services", maxBytes: 1 }],
  ["maxKeys", { prefix: "services-down/", maxKeys: 0 }],
] as const) {
  test(`at ${rule}, a failing instance still leaves its service`, async (t) => {
    const { fixture } = await startFixture(t);
    const offer = { service: "api", address: "a:1" };
    const owner = fixture.owner([offer]);
    await owner.flush();
    await fixture.client.policies.set("shop", policy);
    owner.set({ ...offer, health: "failing" });
    await assert.rejects(owner.flush(), new RegExp(`policy shop, ${rule}`));
    assert.deepEqual(await fixture.keys(), []);
    assert.equal((await fixture.client.policies.list())[0]!.use!.violations, 1);
  });
}
