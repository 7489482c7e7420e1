/** The same refusals on each way into a member. */
import assert from "node:assert/strict";
import { KV } from "../../lib/api.ts";
import { ctlProgram } from "../../lib/binaries.ts";
import { say } from "../../lib/cluster/command.ts";
import { Client } from "../../lib/grpc.ts";
import { setPolicy, statusOf } from "../../lib/cluster/policies.ts";
import { run, startMember } from "../../lib/processes.ts";
import { startProxy } from "../../lib/proxy.ts";
import { countKeys, KIB, put, rangeOf, refusedBy } from "./calls.ts";

const base64 = (text: string): string => Buffer.from(text).toString("base64");
const LARGE = "v".repeat(2 * KIB);

const REQUESTS = [
  {
    rule: "maxKeys",
    words: ["put", "shop/c", "v"],
    json: ["put", { key: base64("shop/c") }, 429],
    call: (client: Client) => put(client, "shop/c"),
  },
  {
    rule: "maxBytes",
    words: ["put", "shop/a", LARGE],
    json: ["put", { key: base64("shop/a"), value: base64(LARGE) }, 429],
    call: (client: Client) => put(client, "shop/a", LARGE.length),
  },
  {
    rule: "maxDelete",
    words: ["del", "--prefix", "shop/"],
    json: ["deleterange", { key: base64("shop/"), range_end: base64("shop0") }, 400],
    call: (client: Client) => client.call(KV.method.deleteRange, rangeOf("shop/")),
  },
] as const;

/** etcdctl, the JSON gateway and the proxies of quord and etcd pass on each refusal unchanged. */
export async function routes(): Promise<void> {
  const member = await startMember("quord");
  const client = new Client(member.endpoint);
  const proxies = [
    await startProxy("grpc-proxy", [member.endpoint]),
    await startProxy("grpc-proxy", [member.endpoint], { kind: "etcd" }),
  ];
  await setPolicy(client, "shop", { prefix: "shop/", maxBytes: KIB, maxKeys: 2, maxDelete: 1 });
  for (const key of ["shop/a", "shop/b"]) await put(client, key);

  for (const { rule, words, json, call } of REQUESTS) {
    const { code, text } = refusedBy("shop", rule);
    const ran = await run(ctlProgram("etcd"), [
      `--endpoints=${member.endpoint}`,
      "--command-timeout=60s",
      "--dial-timeout=60s",
      ...words,
    ]);
    assert.equal(ran.code, 1);
    assert.match(ran.stderr, new RegExp(`^Error: .*${text.source.slice(1)}`, "m"));

    const [method, body, status] = json;
    const url = `http://${member.endpoint}/v3/kv/${method}`;
    const response = await fetch(url, { method: "POST", body: JSON.stringify(body) });
    const answer = (await response.json()) as { code: number; message: string };
    assert.deepEqual([response.status, answer.code], [status, code]);
    assert.match(answer.message, text);

    for (const { endpoint } of proxies) {
      const proxied = new Client(endpoint);
      await assert.rejects(call(proxied), { code, text });
      proxied.close();
    }
  }
  assert.equal(await countKeys(client, "shop/"), 2);
  const sent = REQUESTS.length * (2 + proxies.length);
  assert.equal((await statusOf(client, "shop"))?.violations, BigInt(sent), "nothing was retried");
  say("etcdctl, the JSON gateway and both proxies show each refusal, and retry none");

  client.close();
  for (const server of [...proxies, member]) await server.kill();
}
