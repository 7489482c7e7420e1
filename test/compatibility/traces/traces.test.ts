import assert from "node:assert/strict";
import { test } from "node:test";
import { KV } from "../../lib/api.ts";
import { Client } from "../../lib/grpc.ts";
import { startMember } from "../../lib/processes.ts";
import { Collector } from "./collector.ts";

const TRACE = "4bf92f3577b34da6a3ce929d0e0e4736";
const PARENT = "00f067aa0ba902b7";
const ALL = "--distributed-tracing-sampling-rate=1000000";

test("a JSON call joins its client's trace, and a server that stops sends its spans", async (t) => {
  const collector = await Collector.start();
  t.after(() => collector.close());
  const flags = [...collector.flags, "--distributed-tracing-service-name=store"];
  const member = await startMember("quord", { flags });
  await fetch(`http://${member.endpoint}/v3/kv/put`, {
    method: "POST",
    headers: { "Grpc-Metadata-Traceparent": `00-${TRACE}-${PARENT}-01` },
    body: JSON.stringify({ key: btoa("k\xff"), value: btoa("secret") }),
  });
  await member.stop();
  const [call, put, ...others] = collector.spans;
  assert.ok(call !== undefined && put !== undefined);
  assert.deepEqual(others, []);
  assert.deepEqual(call.resource, { "service.name": "store" });
  assert.deepEqual(
    [call.name, call.traceId, call.parentId],
    ["etcdserverpb.KV/Put", TRACE, PARENT],
  );
  assert.deepEqual([put.name, put.traceId, put.parentId], ["put", TRACE, call.id]);
  assert.deepEqual(put.attributes, { key: "k\ufffd" });
  assert.deepEqual(put.events, ["Send raft proposal", "Receive raft result"]);
  assert.ok(call.start <= put.start && put.start < put.end && put.end <= call.end);
  assert.ok(Math.abs(Number(call.start) / 1e6 - Date.now()) < 600_000);
});

test("a collector that never answers holds up neither clients nor a stop", async (t) => {
  const collector = await Collector.start();
  t.after(() => collector.close());
  collector.answer = "never";
  const env = {
    OTEL_BSP_MAX_QUEUE_SIZE: "4",
    OTEL_EXPORTER_OTLP_TIMEOUT: "3600000",
    ETCD_LOG_LEVEL: "warn",
  };
  const member = await startMember("quord", { flags: [...collector.flags, ALL], env });
  const client = new Client(member.endpoint);
  for (let i = 0; i < 10; i++) await client.call(KV.method.range, { key: Buffer.from("k") });
  client.close();
  assert.equal((await member.stop()).signal, "SIGTERM");
  assert.match(member.log(), /"dropped spans"/);
});
