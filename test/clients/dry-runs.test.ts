/** Dry runs name what would refuse the write, at a member and behind a proxy. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { connect } from "../../src/client/sdk/index.ts";
import { runCtl } from "../../src/commands/quordctl/testkit.ts";
import { PATIENT } from "../lib/clients/fixture.ts";
import { startMember } from "../lib/processes.ts";
import { startProxy } from "../lib/proxy.ts";

test("a dry run fails with the cause, and shows no namespace", async (t) => {
  const member = await startMember("quord", { flags: ["--max-request-bytes=10000"] });
  const proxy = await startProxy("grpc-proxy", [member.endpoint], { flags: ["--namespace=team/"] });
  const client = connect({ endpoints: [member.endpoint], timeoutMs: 60_000 });
  t.after(() => Promise.all([client.close(), proxy.stop(), member.stop()]));
  const { revision: to } = await client.put("team/shop/workers", "eight");
  await client.put("team/shop/workers", "8");
  const schema = { properties: { workers: { type: "integer" } } };
  const { revision } = await client.policies.set("p", {
    prefix: "team/shop/",
    maxDelete: 0,
    schema,
  });
  for (const [server, prefix] of [
    [member, "team/shop/"],
    [proxy, "shop/"],
  ] as const) {
    for (const [line, stdin, expected] of [
      [`import - --prefix=${prefix}`, "workers: 9", /^0 Dry run: [^\n]*\n$/],
      [`import - --prefix=${prefix}`, "workers: nine", /^1 .*would be refused: .*p, schema/s],
      [`import - --prefix=${prefix} --prune`, "a: 1", /^1 .*p, maxDelete/s],
      [`import - --prefix=${prefix}`, `a: ${"x".repeat(10_000)}`, /^1 .*--in-parts.*too large/s],
      [`rollback ${prefix} --prefix --to=${to}`, "", /^1 .*would be refused: .*p, schema/s],
    ] as const) {
      const words = [`--endpoints=${server.endpoint}`, ...PATIENT, ...line.split(" "), "--dry-run"];
      const { status, err } = await runCtl(words, { stdin });
      assert.match(`${status} ${err}`, expected);
      if (server === proxy) assert.doesNotMatch(err, /team/);
    }
  }
  const preview = await client.previewRollback("team/shop/workers", { to });
  assert.equal(preview.seen, revision);
  const answer = await fetch(`http://${member.endpoint}/v1/rollback?prefix=team/&to=${to}`);
  assert.partialDeepStrictEqual(await answer.json(), {
    changed: 1,
    refusal: { status: 400, rule: "schema" },
  });
  assert.equal((await client.policies.list())[0]!.use!.violations, 0);
  await assert.rejects(client.rollback("team/shop/workers", { to }), preview.refusal!);
});
