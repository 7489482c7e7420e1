/**
 * What web pages can do to a member, in Chromium. The same attempts go to a member that allows
 * everything, which shows that the member stops them, and not the browser.
 *
 *   npm run suite -- pages
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { chromium, type Page } from "playwright-core";
import { ApiClient } from "../../../lib/clients/api-client.ts";
import { say } from "../../../lib/cluster/command.ts";
import { freePort, startMember } from "../../../lib/processes.ts";
import { needProgram, QUIET_CHROMIUM } from "../../../lib/system-programs.ts";

type Ports = Readonly<Record<"client" | "peer" | "metrics", number>>;

/** Functions of the page. Each resolves with what the page has learned, or rejects. */
const TOOLS = `
  const read = (url, init) => fetch(url, init).then((answer) => answer.text());
  const AS_PEER = { headers: { "x-raft-to": "1", "x-server-from": "1", "x-server-version": "3.7.0" } };
  const post = (url, key, mode) =>
    read(url, { method: "POST", mode, body: JSON.stringify({ key: btoa(key) }) });
  const socket = (url, key) => new Promise((resolve, reject) => {
    const ws = new WebSocket(url.replace("http", "ws") + "?method=POST");
    ws.onopen = () => ws.send(JSON.stringify({ key: btoa(key) }));
    ws.onmessage = ({ data }) => resolve(data);
    ws.onclose = reject;
  });
  const events = (url) => new Promise((resolve, reject) => {
    const source = new EventSource(url);
    source.addEventListener("keys", ({ data }) => (source.close(), resolve(data)));
    source.onerror = () => (source.close(), reject());
  });
  const form = (url, key) => new Promise((resolve) => {
    document.body.innerHTML = '<iframe name="answer"></iframe>' +
      '<form method="POST" enctype="text/plain" target="answer"><input value=\\'"}\\'></form>';
    document.querySelector("input").name = '{"key":"' + btoa(key) + '","rest":"';
    document.querySelector("iframe").onload = () => resolve("");
    Object.assign(document.forms[0], { action: url }).submit();
  });`;

const SECRET = /hunter2|aHVudGVyMg/;
/** Name, port, script, and what the page wants to read. The others write the key NAME. */
const ATTEMPTS: readonly (readonly [name: string, keyof Ports, script: string, wanted?: RegExp])[] =
  [
    ["range", "client", 'post(URL + "/v3/kv/range", "secret")', SECRET],
    ["range by WebSocket", "client", 'socket(URL + "/v3/kv/range", "secret")', SECRET],
    ["get", "client", 'read(URL + "/v1/keys/secret")', SECRET],
    ["events", "client", 'events(URL + "/v1/watch")', SECRET],
    ["debug page", "client", 'read(URL + "/debug/vars")', /cmdline/],
    ["metrics", "metrics", 'read(URL + "/metrics")', /etcd_server/],
    ["members", "peer", 'read(URL + "/members")', /peerURLs/],
    ["raft stream", "peer", 'read(URL + "/raft/stream/message/1", AS_PEER)', /mismatch/],
    ["blind put", "client", 'post(URL + "/v3/kv/put", NAME, "no-cors")'],
    ["put by WebSocket", "client", 'socket(URL + "/v3/kv/put", NAME)'],
    ["put by form", "client", 'form(URL + "/v3/kv/put", NAME)'],
    ["put", "client", 'read(URL + "/v1/keys/" + NAME, { method: "PUT", body: "1" })'],
  ];

/** All names resolve to this machine, as a foreign site's name does after rebinding. */
const browser = await chromium.launch({
  executablePath: needProgram("chromium"),
  args: [...QUIET_CHROMIUM, "--no-proxy-server", "--host-resolver-rules=MAP * 127.0.0.1"],
});
const context = await browser.newContext();

/** Loads a page from a site that leaves its port afterwards. */
async function pageFrom(host: string, port: number, headers = {}): Promise<Page> {
  const site = createServer((_, response) =>
    response.writeHead(200, { "content-type": "text/html", ...headers }).end("<body>"),
  );
  await once(site.listen(port, "127.0.0.1"), "listening");
  const page = await context.newPage();
  await page.goto(`http://${host}:${port}/`);
  site.close().closeAllConnections();
  await once(site, "close");
  return page;
}

/** For each kind of page, the attempts that have succeeded against a member with these flags. */
async function successes(flags: (shop: string) => string[]): Promise<Record<string, string[]>> {
  const ports = { client: await freePort(), peer: await freePort(), metrics: await freePort() };
  const sitePort = await freePort();
  const [shop, local, sandboxed] = [
    await pageFrom("shop.example", sitePort),
    await pageFrom("127.0.0.1", sitePort),
    await pageFrom("other.example", sitePort, { "content-security-policy": SANDBOX }),
  ];
  const rebound = {
    client: await pageFrom("rebound.example", ports.client),
    peer: await pageFrom("rebound.example", ports.peer),
    metrics: await pageFrom("rebound.example", ports.metrics),
  };
  const metrics = `--listen-metrics-urls=http://127.0.0.1:${ports.metrics}`;
  const all = [metrics, ...flags(`http://shop.example:${sitePort}`)];
  const member = await startMember("quord", { ports, flags: all });
  const api = new ApiClient(member.endpoint);
  assert.equal((await api.put("keys/secret", "hunter2")).status, 200);
  const found: Record<string, string[]> = {};
  for (const [kind, page] of Object.entries({ shop, local, sandboxed, rebound: undefined })) {
    found[kind] = [];
    for (const [index, [name, port, script, wanted]] of ATTEMPTS.entries()) {
      const url = `http://${page ? "127.0.0.1" : "rebound.example"}:${ports[port]}`;
      const key = `${kind}-${index}`;
      const text = await (page ?? rebound[port]).evaluate<string>(
        `{ const [URL, NAME] = ["${url}", "${key}"]; ${TOOLS} ${script}.catch(() => ""); }`,
      );
      if (wanted?.test(text) ?? (await api.get(`keys/${key}`)).status === 200)
        found[kind].push(name);
    }
  }
  await Promise.all([member.kill(), ...context.pages().map((page) => page.close())]);
  return found;
}

/** Gives the page the origin `null`. */
const SANDBOX = "sandbox allow-scripts allow-forms";
const ALL = ATTEMPTS.map(([name]) => name);
const allBut = (...names: string[]): string[] => ALL.filter((name) => !names.includes(name));
// Probes and joining members ask for these two pages under any name. Neither has keys or values.
const NO_KEYS = { shop: [], local: [], sandboxed: [], rebound: ["metrics", "members"] };

assert.deepEqual(await successes(() => []), NO_KEYS);
say("without flags, no page reads or writes keys");

// The metrics port and the peer port send no CORS fields.
const OTHER_PORTS = ["metrics", "members", "raft stream"];
const named = await successes((shop) => [`--cors=${shop}`]);
assert.deepEqual(named, { ...NO_KEYS, shop: allBut(...OTHER_PORTS) });
say("a page that --cors names reads, writes and watches");

// `/v1/` serves only origins that are named.
const foreign = allBut("get", "events", "put", ...OTHER_PORTS);
assert.deepEqual(await successes(() => ["--cors=*", "--host-whitelist=*"]), {
  shop: foreign,
  local: foreign,
  sandboxed: foreign,
  rebound: allBut("put"),
});
say("with * for origins and hosts, the same attempts succeed");
await browser.close();
process.exit(0);
