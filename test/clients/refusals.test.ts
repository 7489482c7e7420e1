/** What our own callers leave at a member when it refuses them: nothing. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { lease } from "../../src/client/core/index.ts";
import { discover, register, watchCache } from "../../src/client/sdk/index.ts";
import { runCtl } from "../../src/commands/quordctl/testkit.ts";
import { PATIENT, startFixture, take } from "../lib/clients/fixture.ts";
import { until } from "../lib/until.ts";

const ttl = 3600;
const USERS = { root: "pw", app: { password: "pw", readWrite: ["full/", "kept/", "services"] } };
const POLICIES = `policies:
  full: {prefix: full/, maxKeys: 0}
  services: {prefix: services, maxKeys: 0}
  kept: {prefix: kept/, maxDelete: 0}`;
const REFUSED = /permission denied|policy \w+, max|observer lost/;

test("a refused call leaves no lease and no watch", async (t) => {
  const { fixture } = await startFixture(t, { users: USERS }, { timeoutMs: 60_000 });
  const [root, app] = [fixture.as("root"), fixture.as("app")];
  const { client } = app;
  const flags = [`--endpoints=${fixture.endpoint}`, "--user=root:pw", ...PATIENT];
  assert.equal((await runCtl([...flags, "apply", "-"], { stdin: POLICIES })).status, 0);
  const ctl = async (line: string) => (await app.ctl(line)).err;
  const put = async (path: string) => {
    const headers = { authorization: `Basic ${btoa("app:pw")}` };
    const url = `${fixture.endpoint}/v1/${path}?ttl=${ttl}`;
    return (await fetch(url, { method: "PUT", headers, body: "{}" })).text();
  };
  const calls: (() => Promise<unknown>)[] = [
    ...["foreign/a", "full/a"].flatMap((key) => [
      () => client.put(key, "v", { ttl }),
      () => client.lock(key, { ttl }),
      () => client.tryLock(key, { ttl }),
      () => client.campaign(key, "v", { ttl }),
      () => register(client, key, "host:1", { ttl }),
      () => ctl(`put ${key} v --ttl=${ttl}`),
      () => ctl(`lock ${key} --ttl=${ttl}`),
      () => ctl(`elect ${key} v`),
      () => put(`keys/${key}`),
    ]),
    () => register(client, "api", "host:1", { ttl, directory: true }),
    () => put("services/api/host:1"),
    () => ctl(`lock kept/a --ttl=${ttl} true`),
    () => ctl("elect foreign --listen"),
    () => take(client.watch("foreign", { fromRevision: 1 }), 1),
    () => take(client.observe("foreign"), 1),
    () => watchCache(client, "foreign"),
    () => discover(client, "foreign"),
  ];
  for (const call of calls) {
    await t.test(String(call), async () => {
      assert.match(String(await call().catch(String)), REFUSED);
      await until(async () => (await root.rpc.call(lease.leases, {})).leases.length === 0);
    });
  }
  const metrics = async () => (await fetch(`${fixture.endpoint}/metrics`)).text();
  await until(async () => /^etcd_debugging_mvcc_watch_stream_total 0$/m.test(await metrics()));
});
