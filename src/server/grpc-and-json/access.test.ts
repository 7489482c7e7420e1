import assert from "node:assert/strict";
import { test } from "node:test";
import { Access } from "./access.ts";
import type { RequestHead } from "./exchange.ts";

const access = new Access({ cors: ["https://shop.example:443"], hostWhitelist: ["listed.test"] });

for (const [url, origin, isAdmitted] of [
  ["http://192.0.2.7:2379", "http://192.0.2.7:2379", true],
  ["http://[::1]:2379", "http://[::1]:2379", true],
  ["http://listed.test:2379", "http://listed.test:2379", true],
  ["https://kv.test:2379", "https://kv.test:2379", true],
  ["http://listed.test", "https://listed.test", true],
  ["http://rebound.test:2379", "http://rebound.test:2379", false],
  ["http://192.0.2.7:2379", "http://192.0.2.7:8080", false],
  ["https://kv.test", "http://kv.test", false],
] as const) {
  test(`under --cors, ${url} ${isAdmitted ? "admits" : "refuses"} the origin ${origin}`, () => {
    const fields: Record<string, string> = { host: new URL(url).host, origin };
    const tls = url.startsWith("https") ? ({} as RequestHead["tls"]) : undefined;
    assert.equal(access.admitsOrigin({ ...headOf("POST", fields), tls }), isAdmitted);
  });
}

for (const [host, isAdmitted] of [
  ["192.0.2.7", true],
  ["[::1]", true],
  ["app.localhost", true],
  ["quord", true],
  ["quord.default", true],
  ["quord.team-a", true],
  ["quord.shop.svc", true],
  ["quord.shop.svc.cluster.local.", true],
  ["host.docker.internal", true],
  ["nginx_upstream", true],
  ["OWN.example", true],
  ["shop.example", true],
  ["quord.shop", false],
  ["kv.example", false],
  ["kv.example.", false],
  ["kv.example..", false],
  ["kv.xn--p1ai", false],
  ["kv.svc.example", false],
  ["kv.notlocal", false],
  ["localhost.example", false],
  ["127.0.0.1.example", false],
] as const) {
  test(`the host ${host} is ${isAdmitted ? "trusted" : "refused"}, also as its own origin`, () => {
    const usual = new Access({ cors: ["https://shop.example"], ownHosts: ["own.example"] });
    for (const authority of [host, `${host}:2379`]) {
      assert.equal(usual.admitsHost(headOf("GET", { host: authority })), isAdmitted);
      const socket = headOf("GET", { host: authority, origin: `http://${authority}` });
      assert.equal(usual.admitsOrigin(socket), isAdmitted);
    }
  });
}

test("TLS, users and a named origin each make any host safe", () => {
  const head = headOf("GET", { host: "kv.example" });
  assert.ok(!access.admitsHost(head));
  assert.ok(access.admitsHost({ ...head, tls: {} as RequestHead["tls"] }));
  assert.ok(new Access({ hasUsers: () => true }).admitsHost(head));
  assert.ok(
    access.admitsHost(headOf("GET", { host: "kv.example", origin: "https://shop.example" })),
  );
});

test("with * for hosts, a rebound page still cannot write", () => {
  const head = headOf("POST", { host: "kv.example", origin: "http://kv.example" });
  assert.ok(!new Access({ hostWhitelist: ["*"] }).admitsOrigin(head));
});

test("another site may link to a page, but neither embed it nor post to it", () => {
  const admits = (method: string, destination: string) =>
    access.admitsOrigin(
      headOf(method, { "sec-fetch-site": "cross-site", "sec-fetch-dest": destination }),
    );
  assert.ok(admits("GET", "document"));
  assert.ok(!admits("GET", "iframe"));
  assert.ok(!admits("POST", "document"));
});

for (const [options, advice] of [
  [{}, "--cors=http://kv.example"],
  [{ cors: ["https://shop.example:443"] }, "--cors=https://shop.example,http://kv.example"],
  [{ cors: ["*"] }, "--cors=*,http://kv.example"],
  [{ hostWhitelist: ["a.example", "::1"] }, "--host-whitelist=a.example,::1,kv.example"],
] as const) {
  test(`a refused host is advised ${advice}, which keeps what the flag had`, () => {
    const head = headOf("GET", { host: "kv.example:2379" });
    assert.ok(new Access(options).hostRefusalText(head).includes(` ${advice} `));
    const [flag, list = ""] = advice.split("=");
    const advised = new Access({ [flag === "--cors" ? "cors" : "hostWhitelist"]: list.split(",") });
    assert.ok(advised.isWhitelisted(head) && advised.admitsHost(head));
  });
}

function headOf(method: string, fields: Record<string, string>) {
  return { method, field: (name: string) => fields[name] };
}
