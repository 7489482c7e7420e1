/**
 * Programs write and read under the names of a Service of Kubernetes: directly, and through nginx
 * and HAProxy. Each program sends the name as its host, and connects to 127.0.0.1.
 *
 *   npm run suite -- names
 */
import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import dns from "node:dns";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { say, skip } from "../../../lib/cluster/command.ts";
import { Daemon } from "../../../lib/daemon.ts";
import { freePort, freshDir, startMember } from "../../../lib/processes.ts";
import { findProgram, needProgram } from "../../../lib/system-programs.ts";

/** `shop` is also a top-level domain, so only the advertised URL makes `quord.shop` trusted. */
const POD = "quord-0.quord-members.shop.svc.cluster.local";
const SERVICE_NAMES = ["quord", "quord.shop", "quord.shop.svc", "quord.shop.svc.cluster.local"];
const PUBLIC_NAME = "kv.example";

/** Sends one request, and resolves with the body of the answer. A GET has the body "". */
type Caller = (method: string, url: string, body: string) => Promise<string>;

const curl = needProgram("curl");
const python = needProgram("python3");
if (findProgram("go") === undefined) skip("go not found; install Go 1.27");
const folder = freshDir();
const goProgram = join(folder, "call");
execFileSync("go", ["build", "-o", goProgram, join(import.meta.dirname, "call.go")]);

const outputOf = async (program: string, ...words: string[]): Promise<string> =>
  (await promisify(execFile)(program, words, { timeout: 60_000 })).stdout;

const CALLERS: Readonly<Record<string, Caller>> = {
  fetch: async (method, url, body) => (await fetch(url, { method, body: body || null })).text(),
  curl: (method, url, body) => {
    const flags = ["--silent", "--noproxy", "*", "--connect-to", "::127.0.0.1:", "-X", method];
    return outputOf(curl, ...flags, ...(body === "" ? [] : ["--data-raw", body]), url);
  },
  Python: (...call) => outputOf(python, join(import.meta.dirname, "call.py"), ...call),
  Go: (...call) => outputOf(goProgram, ...call),
};

// Node's `fetch` and `WebSocket` have no option for an address.
const { lookup } = dns;
Object.assign(dns, {
  lookup: (_: string, options: any, done: any) => lookup("127.0.0.1", options, done),
});

/** Resolves with the first answer to a range request. */
async function rangeBySocket(authority: string, request: string): Promise<string> {
  const socket = new WebSocket(`ws://${authority}/v3/kv/range?method=POST`);
  await once(socket, "open");
  socket.send(request);
  const [{ data }] = await once(socket, "message");
  socket.close();
  return data;
}

/** Starts a proxy, and waits until it passes requests on. */
function startProxy(program: string, flags: string[], port: number): Promise<Daemon> {
  const answers = () =>
    fetch(`http://127.0.0.1:${port}/version`).then(
      ({ ok }) => ok,
      () => false,
    );
  return new Daemon(program, flags).until(answers);
}

const ports = { direct: await freePort(), nginx: await freePort(), HAProxy: await freePort() };
const member = await startMember("quord", {
  ports: { client: ports.direct, peer: await freePort() },
  flags: [`--advertise-client-urls=http://${POD}:${ports.direct}`],
});

const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
  (kind) => `${kind}_temp_path ${kind};`,
);
writeFileSync(
  join(folder, "nginx.conf"),
  `daemon off; master_process off; pid nginx.pid; events {}
  http {
    access_log off; ${temporary.join(" ")}
    map $http_upgrade $connection_upgrade { default upgrade; "" close; }
    server {
      listen 127.0.0.1:${ports.nginx};
      location / {
        proxy_pass http://127.0.0.1:${ports.direct};
        proxy_http_version 1.1;
        proxy_set_header Host $host;
        proxy_set_header Upgrade $http_upgrade;
        proxy_set_header Connection $connection_upgrade;
      }
    }
  }`,
);
writeFileSync(
  join(folder, "haproxy.cfg"),
  `listen quord
    mode http
    timeout connect 1m
    timeout client 1m
    timeout server 1m
    bind 127.0.0.1:${ports.HAProxy}
    server member 127.0.0.1:${ports.direct}\n`,
);
const proxies = [
  await startProxy(
    needProgram("nginx"),
    ["-p", folder, "-c", "nginx.conf", "-e", "stderr"],
    ports.nginx,
  ),
  await startProxy(
    needProgram("haproxy"),
    ["-db", "-f", join(folder, "haproxy.cfg")],
    ports.HAProxy,
  ),
];

for (const [way, port] of Object.entries(ports)) {
  for (const name of [...SERVICE_NAMES, PUBLIC_NAME]) {
    const url = `http://${name}:${port}`;
    for (const [program, call] of Object.entries(CALLERS)) {
      const key = `${program}-${way}-${name}`;
      const pair = JSON.stringify({ key: btoa(key), value: btoa("old") });
      assert.match(await call("POST", `${url}/v3/kv/put`, pair), /"revision"/, key);
      await call("PUT", `${url}/v1/keys/${key}`, "new");
      const wanted = name === PUBLIC_NAME ? /--cors=http:\/\/kv\.example / : /new/;
      assert.match(await call("GET", `${url}/v1/keys/${key}`, ""), wanted, key);
    }
    const range = JSON.stringify({ key: btoa(`fetch-${way}-${name}`) });
    assert.match(await rangeBySocket(`${name}:${port}`, range), /"count":"1"/);
    assert.match(await CALLERS["fetch"]!("GET", `${url}/health`, ""), /"true"/);
  }
  say(`${way}: all programs work under a Service's names, and on /v3/ under any name`);
}
await Promise.all([member.kill(), ...proxies.map((proxy) => proxy.stop())]);
process.exit(0);
