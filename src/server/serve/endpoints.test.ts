import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { request as httpRequest, type IncomingHttpHeaders } from "node:http";
import { connect as connectHttp2, type IncomingHttpHeaders as Http2Fields } from "node:http2";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { gunzipSync } from "node:zlib";
import { Logger } from "../../common/observe/index.ts";
import { makeConfig } from "../config/config.ts";
import { parseFlags } from "../config/flags.ts";
import { LEFT_OUT } from "../monitoring/metrics/testkit.ts";
import { ROUTES } from "../grpc-and-json/index.ts";
import { type Running, serve } from "./serve.ts";

const folder = mkdtempSync(join(tmpdir(), "endpoints-"));
const socketOf = (name: string) => join(folder, `${name}.sock`);
const url = (name: string) => `unix://${socketOf(name)}`;
let running: Running;

/** One server with a unix socket each for gRPC, HTTP and metrics. */
before(async () => {
  const flags = [
    `--data-dir=${join(folder, "data")}`,
    `--listen-client-urls=${url("grpc")}`,
    "--advertise-client-urls=http://localhost:2379",
    `--listen-client-http-urls=${url("http")}`,
    `--listen-metrics-urls=${url("metrics")}`,
    `--listen-peer-urls=${url("peer")}`,
    "--metrics=extensive",
    "--enable-pprof",
  ];
  const config = makeConfig(parseFlags(flags, {}));
  const logger = new Logger({ level: "fatal" });
  running = await serve(config, logger, (error) => assert.fail(error as Error));
  await running.ready;
});

after(async () => {
  await running.stop();
  rmSync(folder, { recursive: true });
});

interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

interface Asked {
  readonly port?: string;
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

function ask(path: string, asked: Asked = {}): Promise<Answer> {
  const { port = "http", method = "GET", headers = {}, body = "" } = asked;
  return new Promise((resolve, reject) => {
    const options = { socketPath: socketOf(port), path, method, headers, agent: false };
    const request = httpRequest(options, (response) => {
      const chunks: Buffer[] = [];
      response.on("data", (chunk: Buffer) => chunks.push(chunk));
      response.on("end", () => {
        const { statusCode: status = 0, headers: fields } = response;
        resolve({ status, headers: fields, body: Buffer.concat(chunks) });
      });
    });
    request.on("error", reject);
    request.end(body);
  });
}

async function post(path: string, body: string): Promise<Answer> {
  return ask(path, { method: "POST", body });
}

interface Family {
  readonly type: string;
  readonly help: string;
  /** Sorted names of the labels of the first series. */
  labels: string;
  bounds: string[];
}

/** Reads names, types, helps, labels and buckets from a page of metrics. */
function readPage(page: string): Map<string, Family> {
  const families = new Map<string, Family>();
  for (const [, name, help, , type, lines] of page.matchAll(
    /# HELP (\S+) (.*)\n# TYPE (\S+) (\w+)\n((?:[^#].*\n)*)/g,
  )) {
    const series = [...lines!.matchAll(/^[\w:]+(?:\{(.*)\})? \S+$/gm)].map(([, text]) => {
      return Object.fromEntries(
        [...(text ?? "").matchAll(/(\w+)="([^"]*)"/g)].map(([, key, value]) => [key, value]),
      );
    });
    const labels = Object.keys(series[0] ?? {}).filter((key) => key !== "le");
    const bounds = [...new Set(series.flatMap(({ le }) => (le === undefined ? [] : [le])))];
    families.set(name!, { type: type!, help: help!, labels: labels.sort().join(), bounds });
  }
  return families;
}

/** The same from a recorded page of etcd. */
function recorded(): Map<string, Family> {
  const path = new URL("../../../test/data/etcd-3.7.3/metrics.txt", import.meta.url);
  const families = new Map<string, Family>();
  for (const [, type, name, labels, help, bounds] of readFileSync(path, "utf8").matchAll(
    /^(\w+) (\w+)(?:\{(.*)\})?\n  (.*)\n(?:  le (.*)\n)?/gm,
  )) {
    const sorted = (labels ?? "").split(",").sort().join();
    const found = { type: type!, help: help!, labels: sorted, bounds: bounds?.split(" ") ?? [] };
    families.set(name!, found);
  }
  return families;
}

test("the metrics are etcd's: names, types, helps, labels and buckets", async () => {
  // Gives metrics with labels their first series.
  await post("/v3/kv/range", '{"key":"YQ=="}');
  await post("/v3/maintenance/alarm", '{"action":"ACTIVATE","memberID":"5","alarm":"CORRUPT"}');
  await ask("/readyz");
  const ours = readPage(String((await ask("/metrics")).body));
  await post("/v3/maintenance/alarm", '{"action":"DEACTIVATE","memberID":"5","alarm":"CORRUPT"}');
  const theirs = recorded();
  assert.equal(theirs.size, 106);
  for (const [name, family] of theirs) {
    if (LEFT_OUT.some(([, names]) => names.test(name))) {
      assert.ok(!ours.has(name), `${name} is shown`);
    } else assert.deepEqual(ours.get(name), family, name);
  }
  for (const name of ours.keys()) assert.ok(theirs.has(name) || /^(quord|go)_/.test(name), name);
});

test("calls are counted by method and code, also those of the gateway", async () => {
  const series = (page: string, text: string) => Number(page.split(`${text} `)[1]?.split("\n")[0]);
  const labels = 'grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"}';
  const read = async () => {
    const page = String((await ask("/metrics")).body);
    return [
      series(page, `grpc_server_started_total{${labels}`),
      series(page, `grpc_server_handled_total{grpc_code="OK",${labels}`),
      series(page, `grpc_server_handled_total{grpc_code="InvalidArgument",${labels}`),
      series(page, `grpc_server_handling_seconds_count{${labels}`),
      series(page, "\netcd_mvcc_put_total"),
    ];
  };
  const first = await read();
  await post("/v3/kv/put", '{"key":"YQ=="}');
  await post("/v3/kv/put", "{}");
  assert.deepEqual(
    (await read()).map((value, i) => value - first[i]!),
    [2, 1, 1, 2, 1],
  );
});

test("metrics show turns of the event loop and pauses of the garbage collector", async () => {
  let page = "";
  while (!/^quord_loop_turn_cpu_seconds_bucket\{le="0.02"\} [1-9]/m.test(page)) {
    page = String((await ask("/metrics", { port: "metrics" })).body);
  }
  assert.match(page, /^quord_gc_pause_seconds_bucket\{kind="scavenge",le="0.01"\} \d/m);
});

test("the metrics are compressed for clients that accept it", async () => {
  const headers = { "accept-encoding": "deflate, gzip;q=0.5" };
  const { headers: fields, body } = await ask("/metrics", { headers });
  assert.equal(fields["content-encoding"], "gzip");
  assert.match(String(gunzipSync(body)), /^# HELP etcd_cluster_version /);
  const plain = await ask("/metrics", { headers: { "accept-encoding": "gzip;q=0" } });
  assert.equal(plain.headers["content-encoding"], undefined);
});

test("all paths of the gateway answer", async () => {
  assert.equal(ROUTES.size, 64);
  // These responses do not end, or are long.
  const streams = new Set(["/v3/watch", "/v3/election/observe", "/v3/maintenance/snapshot"]);
  for (const path of ROUTES.keys()) {
    if (streams.has(path)) continue;
    // With the same name, the lock and the election would wait for each other.
    const request = path === "/v3/election/campaign" ? '{"name":"ZQ=="}' : "{}";
    const { status, headers, body } = await post(path, request);
    assert.match(headers["content-type"] ?? "application/json", /^application\/json$/, path);
    assert.notEqual(status, 501, path);
    assert.doesNotMatch(String(body), /"Not Found"/, path);
  }
});

test("a client that sends a password is told that authentication is off", async () => {
  const { status, body } = await post("/v3/auth/authenticate", '{"name":"a","password":"b"}');
  const message = "etcdserver: authentication is not enabled";
  assert.equal(status, 400);
  assert.deepEqual(JSON.parse(String(body)), { code: 9, message });
});

test("without /proc, the metrics that do not need it are there", async (t) => {
  const fails = () => assert.fail("uv_resident_set_memory: no such file or directory");
  t.mock.method(process, "memoryUsage", fails);
  const { status, body } = await ask("/metrics");
  assert.equal(status, 200);
  assert.match(String(body), /^process_cpu_seconds_total /m);
  assert.doesNotMatch(String(body), /^process_resident_memory_bytes /m);
});

test("a gateway call has the timeout in its header, and 0 stands for none", async () => {
  const asked = { method: "POST", body: '{"key":"YQ=="}' };
  const statusIn = async (time: string): Promise<number> =>
    (await ask("/v3/kv/range", { ...asked, headers: { "grpc-timeout": time } })).status;
  const late = await Promise.all(["1n", "-5S"].map(statusIn));
  assert.deepEqual(late, [504, 504]);
  const served = await Promise.all(["0S", "600H", "99999999999H"].map(statusIn));
  assert.deepEqual(served, [200, 200, 200]);
});

test("a response that takes several writes arrives whole", async () => {
  const value = Buffer.alloc(100_000, "v").toString("base64");
  for (let i = 0; i < 30; i++) {
    const key = Buffer.from(`long/${i}`).toString("base64");
    assert.equal((await post("/v3/kv/put", JSON.stringify({ key, value }))).status, 200);
  }
  const key = Buffer.from("long/").toString("base64");
  const body = JSON.stringify({ key, range_end: Buffer.from("long0").toString("base64") });
  const answer = await post("/v3/kv/range", body);
  const { kvs, count } = JSON.parse(String(answer.body)) as {
    kvs: { value: string }[];
    count: string;
  };
  assert.equal(count, "30");
  assert.ok(kvs.length === 30 && kvs.every((pair) => pair.value === value));
});

test("a metrics port serves health and metrics, and nothing else", async () => {
  for (const path of ["/metrics", "/health", "/livez", "/readyz/linearizable_read"]) {
    const { status, headers } = await ask(path, { port: "metrics" });
    assert.equal(status, 200, path);
    assert.equal(headers["access-control-allow-origin"], undefined);
  }
  for (const path of ["/version", "/debug/vars", "/debug/pprof/", "/v3/kv/range"]) {
    assert.equal((await ask(path, { port: "metrics" })).status, 404, path);
  }
});

test("a port for gRPC alone closes connections that speak HTTP/1", async () => {
  await assert.rejects(ask("/health", { port: "grpc" }));
});

test("/debug/vars is a JSON object in the format of Go's expvar", async () => {
  const { headers, body } = await ask("/debug/vars");
  assert.equal(headers["content-type"], "application/json; charset=utf-8");
  const vars = JSON.parse(String(body)) as Record<string, unknown>;
  assert.deepEqual(Object.keys(vars), [
    "cmdline",
    "file_descriptor_limit",
    "memstats",
    "raft.status",
  ]);
  assert.match(String(body), /^\{\n"cmdline": .*,\n"file_descriptor_limit": \d+,\n/);
  const { raftState, id, lead } = vars["raft.status"] as Record<string, string>;
  assert.deepEqual([raftState, id], ["StateLeader", lead]);
});

test("profiles are made by V8, one at a time", async () => {
  const [cpu, busy] = await Promise.all([
    ask("/debug/pprof/profile?seconds=0.1"),
    ask("/debug/pprof/heap?seconds=0.1"),
  ]);
  assert.ok(Array.isArray((JSON.parse(String(cpu.body)) as { nodes: [] }).nodes));
  assert.equal(busy.status, 500);
  const heap = await ask("/debug/pprof/heap?seconds=0.05");
  assert.ok("head" in (JSON.parse(String(heap.body)) as object));
  assert.equal((await ask("/debug/pprof/profile?seconds=x")).status, 400);
  assert.equal((await ask("/debug/pprof/goroutine")).status, 404);
  assert.match(String((await ask("/debug/pprof/")).body), /^heap\t/m);
  assert.equal((await ask("/debug/pprof")).status, 307);
});

/** Node's client rejects a response with a connection-specific header. */
test("pages over HTTP/2 have no connection-specific header", async () => {
  const session = connectHttp2("http://localhost", {
    createConnection: () => connect(socketOf("grpc")),
  });
  const statuses = new Map<string, number>();
  for (const path of ["/version", "/metrics", "/%zz", "//version", "/nothing", "/v3/kv/range"]) {
    const stream = session.request({ ":path": path });
    stream.resume();
    const fields = await new Promise<Http2Fields>((resolve, reject) => {
      stream.on("response", resolve);
      stream.on("error", reject);
    });
    assert.equal(fields["connection"], undefined);
    statuses.set(path, Number(fields[":status"]));
  }
  session.destroy();
  assert.deepEqual([...statuses.values()], [200, 200, 400, 307, 404, 501]);
});

/** Sends bytes, closes the client's half, and resolves to everything that the server sends. */
function say(bytes: string): Promise<string> {
  return new Promise((resolve) => {
    let heard = "";
    const socket = connect(socketOf("http"));
    socket.on("data", (chunk) => (heard += chunk));
    socket.on("end", () => resolve(heard));
    socket.end(bytes);
  });
}

test("a client that has closed its half gets its responses, and streams end", async () => {
  const fields = (body: string) =>
    `HTTP/1.1\r\nHost: a\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
  const put = `POST /v3/kv/put ${fields('{"key":"YQ=="}')}`;
  const answers = await say(`${put}GET /version ${fields("")}${put}`);
  assert.equal(answers.split("HTTP/1.1 200 OK").length, 4);
  const watch = await say(`POST /v3/watch ${fields('{"create_request":{"key":"YQ=="}}')}`);
  assert.match(watch, /^HTTP\/1.1 200 OK/);
});

function call(path: string, request: object): Promise<Answer> {
  return post(`/v3/${path}`, JSON.stringify(request));
}

/** How many clients hold the lock of this name, or wait for it. */
async function queueLength(name: string): Promise<number> {
  const answer = await call("kv/range", { key: btoa(`${name}/`), range_end: btoa(`${name}0`) });
  return (JSON.parse(answer.body.toString()) as { kvs?: unknown[] }).kvs?.length ?? 0;
}

/** Queues a call behind a holder. Resolves with the function that disconnects its client. */
async function queueBehindHolder(path: string, name: string, lease = 0): Promise<() => void> {
  await call(path, { name: btoa(name) });
  const body = JSON.stringify({ name: btoa(name), lease });
  const socket = connect(socketOf("http"));
  socket.write(`POST /v3/${path} HTTP/1.1\r\nHost: a\r\nContent-Length: ${body.length}\r\n\r\n`);
  socket.write(body);
  while ((await queueLength(name)) < 2);
  return () => socket.destroy();
}

test("a client that goes while it waits for a lock leaves the queue at once", async (t) => {
  const disconnect = await queueBehindHolder("lock/lock", "queue");
  const timers = t.mock.method(globalThis, "setTimeout");
  disconnect();
  while ((await queueLength("queue")) > 1);
  const delays = timers.mock.calls.map((timer) => timer.arguments[1]);
  assert.ok(!delays.includes(5000), "only clients that wait for a quick answer have 5 s");
});

for (const [path, lease] of Object.entries({ "lock/lock": 101, "election/campaign": 102 })) {
  test(`a ${path} that timed out has left the queue before its client can try again`, async () => {
    await call("lease/grant", { ID: lease, TTL: 600 });
    const disconnect = await queueBehindHolder(path, path, lease);
    await sleep(100);
    disconnect();
    // The first write lets the server notice the disconnection. The second follows the clean-up.
    for (let i = 0; i < 2; i++) await call("kv/put", { key: btoa("other") });
    assert.equal(await queueLength(path), 1, "a later clean-up would delete the key of a retry");
  });
}
