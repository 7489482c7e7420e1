import assert from "node:assert/strict";
import { test } from "node:test";
import { textToBytes } from "../../../common/base/index.ts";
import { api, encodeMessage } from "../../../wire/proto/index.ts";
import { MemberMetrics } from "./metrics.ts";
import { RequestLog } from "./request-log.ts";

const key = textToBytes("a");
const data = encodeMessage(api.InternalRaftRequest, { header: { ID: 7n }, put: { key } });
const header = { clusterId: 2n ** 63n, memberId: 2n ** 63n, revision: 2, raftTerm: 2 };
const message = encodeMessage(api.PutResponse, { header });
const call = {
  path: "/etcdserverpb.KV/Put",
  remote: "127.0.0.1:5",
  request: { count: 1, bytes: 3, text: 'key:"a" ' },
  response: { count: 0, bytes: 28 },
};

/** A log with etcd's limits, and what it has written. */
function listen({ isTalkative = false, isStarved = false } = {}) {
  const lines: [level: string, message: string, fields: object | undefined][] = [];
  const write = (level: string) => (text: string, fields?: object) =>
    void lines.push([level, text, fields && JSON.parse(JSON.stringify(fields))]);
  const metrics = new MemberMetrics();
  const log = new RequestLog({
    logger: {
      debug: write("debug"),
      info: write("info"),
      warn: write("warn"),
      error: write("error"),
      isOn: () => isTalkative,
    },
    text: { duration: (ms) => `${ms}ms`, bytes: String, timeAgo: (ms) => `${ms}ms ago` },
    time: { now: () => 0 },
    cpu: { isStarved: () => isStarved, usedMs: () => 0 },
    metrics,
    warningApplyMs: 100,
    warningUnaryMs: 300,
  });
  return { lines, log, metrics };
}

test("an entry that takes longer than it may is warned of and counted, others are not", () => {
  const { lines, log, metrics } = listen();
  log.applied(data, { error: undefined, message }, 100);
  log.applied(data, { error: undefined, message }, 101);
  const fields = { request: 'header:<ID:7> put:<key:"a" >', response: "size:4" };
  assert.deepEqual(lines, [
    [
      "warn",
      "apply request took too long",
      { took: "101ms", "expected-duration": "100ms", prefix: "", ...fields },
    ],
  ]);
  assert.equal(metrics.slowApplies, 1);
});

test("when all is slow all is counted, and of a second a hundred and some are logged", () => {
  const { lines, log, metrics } = listen();
  for (let i = 0; i < 1000; i++) log.applied(data, { error: undefined, message }, 200);
  assert.equal(metrics.slowApplies, 1000);
  assert.equal(lines.length, 109);
  const told = Array.from({ length: 1000 }, () => log.shouldLogRead(200)).filter(Boolean);
  assert.equal(told.length, 109);
  assert.equal(log.shouldLog(50), false);
});

test("a starved member counts all slow requests, and logs few unless the level is debug", () => {
  const counts = [false, true].map((isTalkative) => {
    const { log, metrics } = listen({ isTalkative, isStarved: true });
    const told = Array.from({ length: 50 }, () => log.shouldLogRead(200)).filter(Boolean);
    assert.equal(metrics.slowApplies, 50);
    return told.length;
  });
  assert.deepEqual(counts, [2, 50]);
});

test("an entry that could not be applied is logged with the reason, unless it came too late", () => {
  const { lines, log } = listen();
  log.applied(data, { error: "leaseNotFound", message: undefined }, 1);
  log.applied(data, { error: "compacted", message: undefined }, 1);
  const request = 'header:<ID:7> put:<key:"a" >';
  const fields = { took: "1ms", request, response: "", error: "lease not found" };
  assert.deepEqual(lines, [["warn", "failed to apply request", fields]]);
});

test("a call is logged above its own limit, at level debug always", () => {
  const fields = (ms: number) => ({
    "start time": `${ms}ms ago`,
    "time spent": `${ms}ms`,
    remote: "127.0.0.1:5",
    "response type": "/etcdserverpb.KV/Put",
    "request count": 1,
    "request size": 3,
    "response count": 0,
    "response size": 28,
    "request content": 'key:"a" ',
  });
  const quiet = listen();
  for (const ms of [300, 301]) quiet.log.answered({ ...call, ms });
  assert.deepEqual(quiet.lines, [["warn", "request stats", fields(301)]]);
  assert.equal(quiet.log.limitMs, 100);
  const talkative = listen({ isTalkative: true });
  talkative.log.answered({ ...call, ms: 0 });
  assert.deepEqual(talkative.lines, [["debug", "request stats", fields(0)]]);
  assert(talkative.log.limitMs < 0);
});

test("a trace names the steps that took their share of the time", () => {
  const { lines, log } = listen();
  const steps = [
    ["agreement", 20],
    ["reading", 90],
  ] as const;
  const details = { range_begin: "a", response_count: 3 };
  for (const ms of [100, 110]) log.trace({ operation: "range", ms, details, steps });
  const fields = {
    trace_id: 1,
    operation: "range",
    detail: "{range_begin:a; response_count:3; }",
    duration: "110ms",
    start: "110ms ago",
    end: "0ms ago",
    steps: ["'reading'  (duration: 90ms)"],
    step_count: 1,
  };
  assert.deepEqual(lines, [["info", "trace", fields]]);
});

test("the latest slow calls are kept in short, and no fast one, also at log level debug", () => {
  const { log } = listen({ isTalkative: true });
  const request = { ...call.request, text: "x".repeat(1000) };
  for (let ms = 200; ms > 90; ms--) log.answered({ ...call, request, ms });
  assert.deepEqual(
    log.slowRequests().map((slow) => [slow.durationMs, slow.request.length]),
    Array.from({ length: 20 }, (_, i) => [120 - i, 200]),
  );
});
