/** `/v1/` and `/v3/` of a member that demands client certificates. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:http2";
import { request } from "node:https";
import { text } from "node:stream/consumers";
import { after, test } from "node:test";
import { Pki } from "../../../test/lib/pki.ts";
import { freePort, startMember } from "../../../test/lib/processes.ts";
import { Fixture } from "../../../test/lib/clients/fixture.ts";
import { until } from "../../../test/lib/until.ts";
import { Catalog } from "../../client/directory/index.ts";
import { statusOf } from "./contract.testkit.ts";
import { mount } from "./mount.testkit.ts";
import { basic, type Headers } from "../../../test/lib/clients/api-client.ts";
import { enableUsers } from "./users-contract.testkit.ts";

const pki = new Pki();
for (const name of ["server", "root", "ann", "stranger"]) pki.issue(name);
const tlsOf = (name: string) => ({
  ca: pki.read("ca.crt"),
  cert: pki.read(`${name}.crt`),
  key: pki.read(`${name}.key`),
});

const [client, peer, secure] = [await freePort(), await freePort(), await freePort()];
const url = `https://127.0.0.1:${secure}`;
const member = await startMember("quord", {
  ports: { client, peer },
  flags: [
    ...pki.serverFlags("server"),
    `--listen-client-urls=http://127.0.0.1:${client},${url}`,
    "--cors=https://shop.example:443",
    "--bcrypt-cost=4",
  ],
});
const fixture = new Fixture({ endpoints: url, tls: tlsOf("root") });
after(async () => {
  await fixture.close();
  await member.kill();
});

/** The status of a request that presents the certificate `name`. */
async function ask(name: string, line: string, headers: Headers = {}): Promise<number> {
  const [method, path] = line.split(" ");
  const options = { ...tlsOf(name), method, headers, signal: AbortSignal.timeout(60_000) };
  const [response] = await once(request(`${url}/v1/${path}`, options).end(), "response");
  response.destroy();
  return response.statusCode;
}

async function authorOf(key: string): Promise<string | undefined> {
  return (await fixture.client.history(key).toArray())[0]!.author;
}

const ANN = basic("ann:pä:ss");

test("without users, the certificate is the author, over HTTP/1.1 and HTTP/2", async () => {
  assert.equal(await ask("ann", "PUT keys/one"), 200);
  assert.equal(await ask("root", "PUT keys/password", ANN), 200);
  const session = connect(url, tlsOf("stranger"));
  await text(session.request({ ":method": "PUT", ":path": "/v1/keys/two?ttl=600" }).end());
  session.destroy();
  const authors = await Promise.all(["one", "password", "two"].map(authorOf));
  assert.deepEqual(authors, ["ann", "root", "stranger"]);
});

test("with users, a certificate has the rights of its user", async () => {
  await enableUsers(fixture.rpc);
  assert.equal(await ask("ann", "PUT keys/shop/a"), 200);
  assert.equal(await authorOf("shop/a"), "ann");
  assert.equal(await ask("ann", "GET watch?prefix=shop/"), 200);
  for (const line of ["PUT keys/one", "GET keys/one", "GET watch?key=one", "GET history"]) {
    assert.equal(await ask("ann", line), 403, line);
  }
  assert.equal(await ask("stranger", "GET keys/shop/a"), 401);
});

test("credentials count before the certificate, also those that were sent before there were users", async () => {
  assert.equal(await ask("root", "PUT keys/password", ANN), 403);
  assert.equal(await ask("stranger", "PUT keys/shop/b", ANN), 200);
  assert.equal(await ask("root", "GET keys/one", basic("ann:wrong")), 401);
  assert.equal(await ask("root", "GET keys/one", { authorization: "Bearer wrong" }), 401);
});

test("a certificate lends no rights to a web page, or to the client of a proxy", async () => {
  const rollback = "POST rollback?key=one&to=1";
  assert.equal(await ask("root", rollback, { origin: "https://other.example" }), 403);
  assert.equal(await ask("root", "GET keys/one", { "sec-fetch-site": "cross-site" }), 403);
  assert.equal(await ask("root", rollback, { origin: "https://shop.example" }), 401);
  for (const field of ["forwarded", "via", "x-forwarded-for", "x-real-ip"]) {
    assert.equal(await ask("root", rollback, { [field]: "192.0.2.7" }), 401, field);
  }
  using agent = await mount(fixture.rpc);
  assert.equal(await statusOf(agent.api.get("keys/one")), 503);
  assert.equal(await ask("root", "GET keys/one", { "sec-fetch-site": "none" }), 200);
});

test("in /v3/ a certificate only opens the connection, and the token is the user", async () => {
  const post = async (path: string, body: object, headers: Headers = {}): Promise<string> => {
    const sent = request(`${url}/v3/${path}`, { ...tlsOf("root"), method: "POST", headers });
    return text((await once(sent.end(JSON.stringify(body)), "response"))[0]);
  };
  const put = (key: string, headers?: Headers) => post("kv/put", { key: btoa(key) }, headers);
  const { token } = JSON.parse(await post("auth/authenticate", { name: "ann", password: "pä:ss" }));
  await put("shop/json", { authorization: token });
  assert.equal(await authorOf("shop/json"), "ann");
  assert.match(await put("one", { authorization: token }), /permission denied/);
  // This error makes Patroni sign in.
  assert.match(await put("one"), /user name is empty/);
  assert.match(await post("auth/user/list", {}), /user name is empty/);
  for (const authorization of ["", "Bearer ", "wrong"])
    assert.match(await put("one", { authorization }), /invalid auth token/);
  const page = { authorization: token, origin: "https://shop.example" };
  assert.match(await put("shop/json", page), /^CommonName of client/);
});

test("an agent's TCP port finds services in its copy, and lends its certificate to nobody", async (t) => {
  assert.equal(await ask("root", "PUT services/api/127.0.0.1:80"), 200);
  const catalog = new Catalog(fixture.rpc, { onError: assert.ifError });
  t.after(() => catalog.close());
  await until(() => catalog.isReady && !catalog.isStale);
  using agent = await mount(fixture.rpc, { catalog });
  const { instances, stale } = JSON.parse((await agent.api.get("services/api")).text);
  assert.deepEqual([instances?.[0].address, stale], ["127.0.0.1:80", undefined]);
  assert.match(
    (await agent.api.with(ANN).get("keys/shop/a")).text,
    /only to callers on a Unix socket/,
  );
  assert.equal(await statusOf(agent.api.put("services/api/127.0.0.1:81", "")), 503);
});
