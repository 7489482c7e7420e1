/** What `/v1/` does about policies, on a member and in front of one. */
import assert from "node:assert/strict";
import { claim, statusOf, type Target } from "./contract.testkit.ts";

export function policiesContract(target: () => Target): void {
  claim(target, "a policy refuses with a status, its name and its rule", async ({ api }) => {
    const policy = { prefix: "ruled/", maxBytes: 4096, maxKeys: 1, maxDelete: 0, mode: "enforce" };
    const body = JSON.stringify({ ...policy, maxBytes: "4KiB" });
    assert.equal((await api.put("policies/p?dryRun=true", body)).json.revision, undefined);
    assert.equal(await statusOf(api.get("policies/p")), 404);
    assert.equal((await api.put("policies/p", body)).json.member.state, "ready");
    assert.deepEqual((await api.get("policies/p")).json, policy);
    assert.equal(await statusOf(api.put("keys/ruled/a", "1")), 200);
    for (const [method, path, value, status, rule] of [
      ["PUT", "keys/ruled/b?ttl=60", "", 507, "maxKeys"],
      ["PUT", "keys/ruled/a", "x".repeat(5000), 507, "maxBytes"],
      ["DELETE", "keys?prefix=ruled/", "", 409, "maxDelete"],
    ] as const) {
      const { json, headers } = await api.ask(method, path, value);
      assert.deepEqual([json.status, json.policy, json.rule], [status, "p", rule]);
      assert.equal(headers["retry-after"], undefined);
    }
    assert.equal((await api.get("policies")).json.policies[0].use.keys, 1);
    const { prefixes, total } = (await api.get("usage?prefix=ruled")).json;
    assert.deepEqual([prefixes.length, total.keys], [1, 1]);
    assert.equal(await statusOf(api.delete("policies/p")), 200);
    assert.equal(await statusOf(api.delete("policies/p")), 404);
    assert.equal(await statusOf(api.delete("keys/ruled/a")), 200);
  });

  claim(target, "a wrong policy is refused with its cause", async ({ api }) => {
    for (const [name, body, detail] of [
      ["p", "prefix: a", /not JSON/],
      ["p", '{"prefix":"a",}', /column 14: JSON allows no comma/],
      ["p", "null", /not an object/],
      ["p", '{"prefix":"a","maxkeys":1}', /"maxkeys" is none of/],
      ["p", JSON.stringify({ prefix: "a", schema: { title: "x".repeat(70_000) } }), /65536/],
      ["a%2Fb", '{"prefix":"a"}', /no policy can be named/],
    ] as const) {
      const { json } = await api.put(`policies/${name}`, body);
      assert.equal(json.status, 400);
      assert.match(json.detail, detail);
    }
  });
}
