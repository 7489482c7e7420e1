import assert from "node:assert/strict";
import { once } from "node:events";
import { renameSync, writeFileSync } from "node:fs";
import { createServer } from "node:http2";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { gunzipSync, gzipSync } from "node:zlib";
import { BinaryWriter } from "@bufbuild/protobuf/wire";
import { ServerCredentials } from "@grpc/grpc-js";
import { serveDns } from "../../../test/lib/dns.ts";
import { freshDir } from "../../../test/lib/processes.ts";
import { until } from "../../../test/lib/until.ts";
import { Collector } from "../../../test/compatibility/traces/collector.ts";
import { Code, OK, type ServerCall } from "../../wire/grpc/index.ts";
import { CERTIFICATES } from "../../wire/tls/testkit.ts";
import { FakeCall } from "../api/testkit.ts";
import type { Environment } from "./environment.ts";
import { parseTarget } from "./target.ts";
import { Tracer } from "./tracer.ts";

const PARENT = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7";
const SOON = { OTEL_BSP_SCHEDULE_DELAY: "5" };

interface Fixture {
  readonly collector: Collector;
  readonly tracer: Tracer;
  /** Each line of the log: its message and the last of its fields. */
  readonly log: string[];
  readonly begin: (name: string, metadata?: Record<string, string>) => ServerCall["hooks"]["span"];
}

async function start(
  t: TestContext,
  env: Environment = {},
  options: { samplesPerMillion?: number; collector?: Collector; address?: string } = {},
): Promise<Fixture> {
  const { samplesPerMillion = 1e6, collector = await Collector.start(), address } = options;
  const log: string[] = [];
  const write = (message: string, fields: object = {}): void =>
    void log.push(`${message}: ${Object.values(fields).at(-1)}`);
  const settings = {
    address: address ?? collector.address,
    serviceName: "s",
    instanceId: "",
    samplesPerMillion,
  };
  const tracer = new Tracer(
    settings,
    { OTEL_BSP_SCHEDULE_DELAY: "3600000", ...env },
    { info: write, warn: write },
  );
  t.after(() => tracer.close().then(() => collector.close()));
  const begin: Fixture["begin"] = (name, metadata) => {
    const call: ServerCall = new FakeCall(`/${name}`, metadata);
    tracer.around(() => {})(call);
    return call.hooks.span;
  };
  return { collector, tracer, log, begin };
}

const namesIn = ({ spans }: Collector): string => spans.map(({ name }) => name).join("");

test("a valid traceparent decides whether a call is traced, and else the rate does", async (t) => {
  const { begin } = await start(t, {}, { samplesPerMillion: 250_000 });
  const random = t.mock.method(Math, "random", () => 0.24);
  assert.ok(begin("a"));
  assert.ok(begin("a", { traceparent: "nonsense" }));
  assert.ok(!begin("a", { traceparent: `${PARENT}-00` }));
  random.mock.mockImplementation(() => 0.25);
  assert.ok(!begin("a"));
  assert.ok(begin("a", { traceparent: `${PARENT}-01` }));
});

test("a full batch goes at once, with the headers of the environment", async (t) => {
  const env = { OTEL_BSP_MAX_EXPORT_BATCH_SIZE: "2", OTEL_EXPORTER_OTLP_HEADERS: "Api-Key=a%20b=" };
  const { begin, collector } = await start(t, env);
  for (const name of "abc") begin(name)!.end(OK);
  const [metadata] = await once(collector, "request");
  assert.equal(namesIn(collector), "ab");
  assert.deepEqual(metadata.get("api-key"), ["a b="]);
});

test("spans wait for an unavailable collector, as many as the queue holds", async (t) => {
  const env = { OTEL_BSP_MAX_QUEUE_SIZE: "3", OTEL_BSP_SCHEDULE_DELAY: "5" };
  const { begin, collector, log } = await start(t, env);
  collector.answer = Code.unavailable;
  for (const name of "abcde") begin(name)!.end(OK);
  for (let i = 0; i < 3; i++) await once(collector, "request");
  collector.answer = Code.ok;
  await once(collector, "request");
  assert.equal(namesIn(collector), "abc");
  assert.deepEqual(log.toSorted(), [
    "dropped spans: 2",
    "failed to export traces: rpc error: code = Unavailable desc = not now",
  ]);
});

test("a call that fails ends its operations once, and long keys are cut", async (t) => {
  const { begin, collector } = await start(t, SOON);
  const span = begin("a")!;
  const child = span.child("b", { key: Buffer.alloc(1e6, "k") });
  span.end({ code: Code.deadlineExceeded, message: "late" });
  child.end();
  await once(collector, "request");
  assert.equal(namesIn(collector), "ab");
  const [call, operation] = collector.spans;
  assert.equal(call!.error, "late");
  assert.equal(call!.attributes["rpc.response.status_code"], "DEADLINE_EXCEEDED");
  assert.equal(operation!.attributes["key"], "k".repeat(1024));
});

test("variables for certificates turn on TLS, and a file may come after the start", async (t) => {
  const file = (name: keyof typeof CERTIFICATES): string => {
    const path = join(freshDir(), name);
    writeFileSync(path, CERTIFICATES[name]);
    return path;
  };
  const env = {
    OTEL_BSP_SCHEDULE_DELAY: "5",
    OTEL_EXPORTER_OTLP_CERTIFICATE: join(freshDir(), "late"),
    OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE: file("other.crt"),
    OTEL_EXPORTER_OTLP_CLIENT_KEY: file("other.key"),
  };
  const own = { cert_chain: CERTIFICATES["peer.crt"], private_key: CERTIFICATES["peer.key"] };
  const mutual = ServerCredentials.createSsl(CERTIFICATES["ca.crt"], [own], true);
  const { begin, collector, log } = await start(t, env, {
    collector: await Collector.start(mutual),
  });
  begin("a")!.end(OK);
  await until(() => log.length === 2);
  assert.match(log.join("\n"), /^ignored .*no such file.*\nfailed to export/);
  renameSync(file("ca.crt"), env.OTEL_EXPORTER_OTLP_CERTIFICATE);
  await once(collector, "request");
  assert.equal(namesIn(collector), "a");
});

test("one file may hold the authority, the certificate and the key, as for Go's exporter", async (t) => {
  const all = join(freshDir(), "all.pem");
  const parts = ["other.crt", "other.key", "ca.crt"] as const;
  writeFileSync(all, parts.map((name) => CERTIFICATES[name]).join(""));
  const env = {
    ...SOON,
    OTEL_EXPORTER_OTLP_CERTIFICATE: all,
    OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE: all,
    OTEL_EXPORTER_OTLP_CLIENT_KEY: all,
  };
  const own = { cert_chain: CERTIFICATES["peer.crt"], private_key: CERTIFICATES["peer.key"] };
  const mutual = ServerCredentials.createSsl(CERTIFICATES["ca.crt"], [own], true);
  const { begin, collector, log } = await start(t, env, {
    collector: await Collector.start(mutual),
  });
  assert.deepEqual(log, []);
  begin("a")!.end(OK);
  await once(collector, "request");
  assert.equal(namesIn(collector), "a");
});

test("a bad file for TLS costs a warning, and no span travels in plain text", async (t) => {
  for (const setting of ["CERTIFICATE", "TRACES_CERTIFICATE", "CLIENT_CERTIFICATE"]) {
    for (const path of [join(freshDir(), "absent"), freshDir(), import.meta.filename]) {
      const env = { ...SOON, [`OTEL_EXPORTER_OTLP_${setting}`]: path };
      const { begin, log } = await start(t, env);
      begin("a")!.end(OK);
      await until(() => log.length === 2);
      assert.match(log.join("\n"), /^ignored .*\nfailed to export .* handshake failed/);
    }
  }
});

test("a bad value or pair is ignored alone, with a warning that does not show it", async (t) => {
  const { begin, collector, log } = await start(t, {
    ...SOON,
    OTEL_BSP_MAX_QUEUE_SIZE: "-1",
    OTEL_RESOURCE_ATTRIBUTES: "a b = %C3%A4 ,secret,load=5%",
    OTEL_EXPORTER_OTLP_TRACES_HEADERS: "a=1,s s=1,b=%zz,c=x%0Ay,te=1,d-bin=%FF, e = %202",
    OTEL_EXPORTER_OTLP_COMPRESSION: "zstd",
  });
  begin("a")!.end(OK);
  const [metadata] = await once(collector, "request");
  const { "user-agent": _agent, ...headers } = metadata.getMap();
  assert.deepEqual(headers, { a: "1", "d-bin": Buffer.of(0xff), e: "2" });
  assert.deepEqual(collector.spans[0]!.resource, { "a b": "ä", load: "5%", "service.name": "s" });
  assert.deepEqual(
    log.map((line) => line.replace("ignored invalid environment variable: ", "")),
    [
      "expected a whole number above 0",
      "pair 2: expected name=value",
      "pair 2: gRPC forbids this name",
      "pair 3: expected two hexadecimal digits after %",
      "pair 4: gRPC allows only printable ASCII",
      "pair 5: gRPC forbids this name",
      "expected gzip or none",
    ],
  );
});

/** A protobuf message with the fields 1, 2 and so on. */
function encode(...fields: readonly (number | string | Buffer)[]): Buffer {
  const writer = new BinaryWriter();
  for (const [i, value] of fields.entries()) {
    if (typeof value === "number") writer.tag(i + 1, 0).int64(value);
    else writer.tag(i + 1, 2).bytes(Buffer.from(value));
  }
  return Buffer.from(writer.finish());
}

const retryInfo = (code: number, seconds: number): Buffer =>
  encode(
    code,
    "",
    encode("type.googleapis.com/google.rpc.RetryInfo", encode(encode(seconds, 5e8))),
  );

for (const [name, seconds, waitMs] of [
  ["unavailable", 7, 7500],
  ["resourceExhausted", 7, 7500],
  ["unavailable", 1e9, 60_000],
] as const) {
  test(`after ${name} with a delay of ${seconds}.5 s a batch waits ${waitMs} ms`, async (t) => {
    let nowMs = 0;
    t.mock.method(performance, "now", () => nowMs);
    t.mock.timers.enable({ apis: ["setInterval"] });
    const { begin, collector, log } = await start(t, SOON);
    collector.answer = Code[name];
    collector.trailers.set("grpc-status-details-bin", retryInfo(Code[name], seconds));
    begin("a")!.end(OK);
    t.mock.timers.tick(5);
    await until(() => log.length > 0);
    collector.answer = Code.ok;
    nowMs = waitMs - 1;
    t.mock.timers.tick(5);
    await new Promise(setImmediate);
    // A request that had begun by now would lack this span.
    begin("b")!.end(OK);
    nowMs = waitMs;
    t.mock.timers.tick(5);
    await once(collector, "request");
    assert.equal(namesIn(collector), "ab");
  });
}

for (const [name, what, details] of [
  ["invalidArgument", "a delay", retryInfo(Code.invalidArgument, 0)],
  ["resourceExhausted", "no delay", encode(Code.resourceExhausted)],
  ["resourceExhausted", "malformed details", Buffer.of(0xff)],
] as const) {
  test(`after ${name} with ${what} a batch is not sent again`, async (t) => {
    const { begin, collector } = await start(t, SOON);
    collector.answer = Code[name];
    collector.trailers.set("grpc-status-details-bin", details);
    begin("a")!.end(OK);
    await once(collector, "request");
    collector.answer = Code.ok;
    begin("b")!.end(OK);
    await once(collector, "request");
    assert.equal(namesIn(collector), "b");
  });
}

test("a partial success is logged once, counted, and not sent again", async (t) => {
  const { begin, collector, log, tracer } = await start(t, { OTEL_BSP_MAX_EXPORT_BATCH_SIZE: "2" });
  collector.response = encode(encode(1, "too old"));
  for (const name of "abcd") begin(name)!.end(OK);
  await until(() => collector.spans.length === 4);
  // The stop waits for the last answer, however slow the machine is.
  t.mock.timers.enable({ apis: ["setTimeout"] });
  await tracer.close();
  // The mock cannot clear the real interval of the exporter. The last `close`, in `start`, does.
  t.mock.timers.reset();
  assert.equal(namesIn(collector), "abcd");
  assert.deepEqual(log, [
    "the collector objects to spans: OTLP partial success: too old (1 spans rejected)",
    "dropped spans: 2",
  ]);
});

// grpc-js hides the compression of a request, and never compresses an answer as grpc-go does.
test("with gzip, requests are compressed and compressed answers are read", async (t) => {
  const path = join(freshDir(), "socket");
  const server = createServer().listen(path);
  t.after(() => server.close());
  const env = { ...SOON, OTEL_EXPORTER_OTLP_COMPRESSION: "gzip" };
  const { begin, log } = await start(t, env, { address: `unix://${path}` });
  begin("squeezed")!.end(OK);
  const [request, response] = await once(server, "request");
  const body = await buffer(request);
  assert.deepEqual([request.headers["grpc-encoding"], body[0]], ["gzip", 1]);
  assert.ok(gunzipSync(body.subarray(5)).includes("squeezed"));
  const answer = gzipSync(encode(encode(0, "heard")));
  response.writeHead(200, { "content-type": "application/grpc", "grpc-encoding": "gzip" });
  response.addTrailers({ "grpc-status": "0" });
  response.end(Buffer.concat([Buffer.of(1, 0, 0, 0, answer.length), answer]));
  await until(() => log.length > 0);
  assert.match(log[0]!, /partial success: heard/);
});

test("targets have the forms and the default ports of gRPC", () => {
  for (const [endpoint, texts] of Object.entries({
    "a:1": ["a:1", "dns:a:1", "dns:/a:1", "DNS:///a:1", "passthrough:///a:1"],
    "a:443": ["a", "dns:///a"],
    "[::1]:443": ["::1", "dns:///[::1]"],
    "localhost:1": [":1", "dns:///:1"],
    "unix:\0a": ["unix-abstract:a"],
  })) {
    for (const text of texts) assert.deepEqual(parseTarget(text), { endpoint }, text);
  }
  assert.deepEqual(parseTarget("dns://b/a:1"), { endpoint: "a:1", nameServer: "b:53" });
});

test("a target can name the DNS server that knows the collector", async (t) => {
  const dns = await serveDns({ "A otel.test": ["127.0.0.1"] }, "127.0.0.1", 0);
  t.after(() => dns.close());
  const collector = await Collector.start();
  const address = collector.address.replace("127.0.0.1", `dns://127.0.0.1:${dns.port}/otel.test`);
  (await start(t, SOON, { collector, address })).begin("a")!.end(OK);
  await once(collector, "request");
  assert.equal(namesIn(collector), "a");
});

test("a malformed target costs only the traces", async (t) => {
  for (const address of ["", "dns:///", "[::1]:", "[::1]:99999", "dns://127.0.0.1:0/a.test:1"]) {
    const { begin, log } = await start(t, SOON, { address });
    begin("a")!.end(OK);
    await until(() => log.length > 0);
    assert.match(log[0]!, /^failed to export traces: .*(missing|invalid) port/);
  }
});
