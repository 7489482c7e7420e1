import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { ServerCredentials } from "@grpc/grpc-js";
import { freshDir } from "../../test/lib/processes.ts";
import { Collector } from "../../test/traces/collector.ts";
import { Code, OK, type ServerCall } from "../grpc/index.ts";
import { CERTIFICATES } from "../net/testing.ts";
import { FakeCall } from "../rpc/testkit.ts";
import type { Environment } from "./environment.ts";
import { Tracer } from "./tracer.ts";

const PARENT = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7";

interface Scene {
  readonly collector: Collector;
  readonly tracer: Tracer;
  /** Each line of the log: its message and the last of its fields. */
  readonly log: string[];
  readonly begin: (name: string, metadata?: Record<string, string>) => ServerCall["span"];
}

async function start(
  t: TestContext,
  env: Environment = {},
  samplesPerMillion = 1e6,
  collector?: Collector,
): Promise<Scene> {
  collector ??= await Collector.start();
  const log: string[] = [];
  const write = (message: string, fields: object = {}): void =>
    void log.push(`${message}: ${Object.values(fields).at(-1)}`);
  const settings = {
    address: collector.address,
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
  const begin: Scene["begin"] = (name, metadata) => {
    const call: ServerCall = new FakeCall(`/${name}`, metadata);
    tracer.around(() => {})(call);
    return call.span;
  };
  return { collector, tracer, log, begin };
}

const namesIn = ({ spans }: Collector): string => spans.map(({ name }) => name).join("");

test("a valid traceparent decides whether a call is traced, and else the rate does", async (t) => {
  const { begin } = await start(t, {}, 250_000);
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

test("a batch that the collector refuses is not sent again", async (t) => {
  const { begin, collector } = await start(t, { OTEL_BSP_SCHEDULE_DELAY: "5" });
  collector.answer = Code.invalidArgument;
  begin("a")!.end(OK);
  await once(collector, "request");
  collector.answer = Code.ok;
  begin("b")!.end(OK);
  await once(collector, "request");
  assert.equal(namesIn(collector), "b");
});

test("a call that fails ends its operations once, and long keys are cut", async (t) => {
  const { begin, collector } = await start(t, { OTEL_BSP_SCHEDULE_DELAY: "5" });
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

test("variables for certificates turn on TLS to the collector", async (t) => {
  const file = (name: keyof typeof CERTIFICATES): string => {
    const path = join(freshDir(), name);
    writeFileSync(path, CERTIFICATES[name]);
    return path;
  };
  const env = {
    OTEL_BSP_SCHEDULE_DELAY: "5",
    OTEL_EXPORTER_OTLP_CERTIFICATE: file("ca.crt"),
    OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE: file("other.crt"),
    OTEL_EXPORTER_OTLP_CLIENT_KEY: file("other.key"),
  };
  const own = { cert_chain: CERTIFICATES["peer.crt"], private_key: CERTIFICATES["peer.key"] };
  const mutual = ServerCredentials.createSsl(CERTIFICATES["ca.crt"], [own], true);
  const { begin, collector } = await start(t, env, 1e6, await Collector.start(mutual));
  begin("a")!.end(OK);
  await once(collector, "request");
  assert.equal(namesIn(collector), "a");
});

test("malformed variables are ignored with a warning that does not show them", async (t) => {
  const env = { OTEL_BSP_MAX_QUEUE_SIZE: "-1", OTEL_EXPORTER_OTLP_TRACES_HEADERS: "secret" };
  assert.deepEqual((await start(t, env)).log, [
    "ignored invalid environment variable: expected a whole number above 0",
    "ignored invalid environment variable: expected name=value,...",
  ]);
});
