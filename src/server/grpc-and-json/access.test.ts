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
    assert.equal(access.admitsOrigin({ ...headOf("POST /v3/kv/put", fields), tls }), isAdmitted);
  });
}

const CHROME = { "accept-language": "en", "accept-encoding": "gzip, deflate" };
const SOCKET = { "sec-websocket-key": "dGhlIHNhbXBsZSBub25jZQ==" };
/** What each caller sends beside its host. */
const CALLERS = {
  curl: { "user-agent": "curl/8" },
  Go: { "user-agent": "Go-http-client/1.1", "accept-encoding": "gzip" },
  Python: { "user-agent": "python-requests/2", "accept-encoding": "gzip, deflate" },
  PowerShell: { "user-agent": "Mozilla/5.0 PowerShell/7" },
  "Node.js 24": { ...CHROME, "accept-language": "*", "sec-fetch-mode": "cors" },
  "Node.js 26 behind a proxy": { ...CHROME, "accept-language": "*", "user-agent": "node" },
  Deno: { "accept-language": "*", "accept-encoding": "gzip,br" },
  "a page": CHROME,
  "a page that poses as curl": { ...CHROME, "user-agent": "curl/8", "accept-language": "" },
  "a page that asks for a range": { ...CHROME, range: "bytes=0-", "accept-encoding": "identity" },
  "a page's WebSocket": { ...SOCKET, pragma: "no-cache", origin: "http://kv.example:2379" },
  "a WebSocket library": { ...SOCKET, origin: "http://kv.example:2379" },
  "a named page": { ...CHROME, origin: "https://shop.example" },
  "a followed link": { ...CHROME, "sec-fetch-site": "cross-site", "sec-fetch-dest": "document" },
  "a frame": { ...CHROME, "sec-fetch-site": "cross-site", "sec-fetch-dest": "iframe" },
} as const;
const [LOCAL, REMOTE] = ["127.0.0.1", "192.0.2.9"];

for (const [caller, peer, host, line, isAdmitted] of [
  ["a page", LOCAL, "kv.example", "GET /v1/keys", false],
  ["a page", LOCAL, "kv", "GET /v1/keys", false],
  ["a page", REMOTE, "kv.example", "GET /v1/keys", false],
  ["a page that poses as curl", LOCAL, "kv.example", "GET /debug/vars", false],
  ["a page that poses as curl", "::1", "kv.", "GET /members", false],
  ["a page that poses as curl", REMOTE, "kv.example", "GET /v1/keys", false],
  ["a page that asks for a range", LOCAL, "kv.example", "GET /members", false],
  ["a page's WebSocket", REMOTE, "kv.example", "GET /v3/watch", false],
  ["a WebSocket library", REMOTE, "kv.example", "GET /v3/watch", true],
  ["a named page", LOCAL, "kv.example", "GET /v1/watch", true],
  ["a followed link", LOCAL, "localhost", "GET /metrics", true],
  ["a followed link", LOCAL, "localhost", "POST /v3/kv/put", false],
  ["a frame", LOCAL, "localhost", "GET /metrics", false],
  ["curl", LOCAL, "kv.example", "GET /v1/keys", false],
  ["curl", REMOTE, "kv.example", "GET /v1/keys", true],
  ["Go", LOCAL, "kv.example", "GET /members", true],
  ["Python", LOCAL, "kv.example", "POST /v3/kv/range", true],
  ["Python", LOCAL, "OWN.example", "GET /v1/keys", true],
  ["Python", LOCAL, "nginx_upstream", "GET /v1/keys", true],
  ["Python", "127.0.0.6", "kv.shop.svc.cluster.local", "GET /v1/keys", true],
  ["Python", "127.0.0.6", "kv.shop", "GET /v1/keys", true],
  ["Python", LOCAL, "kv.example", "GET /health", true],
  ["Node.js 24", LOCAL, "kv.example", "GET /version", true],
  ["Node.js 24", REMOTE, "kv.example", "GET /v1/keys", true],
  ["Node.js 26 behind a proxy", REMOTE, "kv.example", "POST /v3/kv/range", true],
  ["Node.js 26 behind a proxy", REMOTE, "kv.example", "GET /v1/keys", false],
  ["Deno", REMOTE, "kv.example", "GET /v1/keys", true],
  ["PowerShell", REMOTE, "kv.example", "GET /v1/keys", true],
] as const) {
  test(`${line} by ${caller} from ${peer} to ${host} is ${isAdmitted ? "served" : "refused"}`, () => {
    const usual = new Access({ cors: ["https://shop.example:443"], ownHosts: ["own.example"] });
    const head = { ...headOf(line, { ...CALLERS[caller], host: `${host}:2379` }), peer };
    assert.equal(usual.admitsHost(head) && usual.admitsOrigin(head), isAdmitted);
  });
}

function headOf(line: string, fields: Record<string, string>) {
  const [method = "", rawPath = ""] = line.split(" ");
  return { method, rawPath, peer: "127.0.0.1", field: (name: string) => fields[name] };
}
