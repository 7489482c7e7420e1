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
  ["http://rebound.test:2379", "http://rebound.test:2379", false],
  ["http://192.0.2.7:2379", "http://192.0.2.7:8080", false],
  ["https://kv.test", "http://kv.test", false],
] as const) {
  test(`under --cors, ${url} ${isAdmitted ? "admits" : "refuses"} the origin ${origin}`, () => {
    const fields: Record<string, string> = { host: new URL(url).host, origin };
    const tls = url.startsWith("https") ? ({} as RequestHead["tls"]) : undefined;
    assert.equal(access.admits({ field: (name) => fields[name], tls }), isAdmitted);
  });
}
