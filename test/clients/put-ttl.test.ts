import assert from "node:assert/strict";
import { test } from "node:test";
import { connect } from "../../src/client/sdk/index.ts";
import { api, CODE, fail } from "../../src/wire/proto/index.ts";
import { CannedServer, reply, runCtl } from "../../src/commands/quordctl/testkit.ts";
import { startMember } from "../lib/processes.ts";

for (const [{ code, message }, revocations] of [
  [fail("permissionDenied"), 1],
  [{ code: CODE.resourceExhausted, message: "quord: policy shop, maxKeys: it is full" }, 1],
  [fail("tooManyRequests"), 1],
  [fail("noSpace"), 0],
  [{ code: CODE.resourceExhausted, message: "a proxy has reset the stream" }, 0],
  [{ code: CODE.unknown, message: "context deadline exceeded" }, 0],
  [{ code: CODE.internal, message: "stream reset" }, 0],
] as const) {
  test(`a put with a ttl ${revocations ? "revokes" : "keeps"} its lease after "${message}"`, async (t) => {
    const server = await CannedServer.start({
      "/etcdserverpb.Lease/LeaseGrant": reply(api.LeaseGrantResponse, { ID: 7n }),
      "/etcdserverpb.KV/Put": { code, message },
    });
    t.after(() => server.stop());
    const revoked = (): number =>
      server.requests.splice(0).filter(({ path }) => path.endsWith("/LeaseRevoke")).length;
    const { err } = await runCtl(["put", "k", "v", "--ttl=60", `--endpoints=${server.endpoint}`]);
    assert.ok(err.includes(message), err);
    const byCommand = revoked();
    const client = connect({ endpoints: [server.endpoint] });
    t.after(() => client.close());
    await assert.rejects(client.put("k", "v", { ttl: 60 }), { message });
    assert.deepEqual([byCommand, revoked()], [revocations, revocations]);
  });
}

test("a put whose reply is too large for the client keeps its key", async (t) => {
  const member = await startMember("quord");
  t.after(() => member.kill());
  const ctl = (line: string) => runCtl([...line.split(" "), `--endpoints=${member.endpoint}`]);
  await ctl(`put k ${"x".repeat(2000)}`);
  const { err } = await ctl("put k new --ttl=600 --prev-kv --max-recv-bytes=1000");
  assert.match(err, /received message larger than max/);
  assert.equal(String((await ctl("get k")).out), "k\nnew\n");
});
