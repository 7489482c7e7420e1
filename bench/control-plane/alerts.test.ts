import assert from "node:assert/strict";
import { test } from "node:test";
import { parseMetrics } from "../../test/lib/cluster/metrics.ts";
import { alertValues, firing, type Window } from "./alerts.ts";
import { growth, p99 } from "./samples.ts";

const COMMITS = "etcd_disk_backend_commit_duration_seconds";
const HANDLING = "grpc_server_handling_seconds";

/** The lines of a histogram, from the cumulative count of each bound. */
function histogram(name: string, counts: Record<string, number>, labels = ""): string[] {
  return Object.entries(counts).map(
    ([le, count]) => `${name}_bucket{${labels}le="${le}"} ${count}`,
  );
}

const minuteOf = (...lines: string[]): Window => ({
  samples: parseMetrics(lines.join("\n")),
  seconds: 60,
});
const alertsOf = (...members: Window[]): string[] => firing(alertValues(members));

test("a percentile is interpolated within its bucket, and is at most the last finite bound", () => {
  const of = (counts: Record<string, number>): number =>
    p99(minuteOf(...histogram("h", counts)).samples, "h");
  assert.equal(of({ "1": 98, "3": 100, "+Inf": 100 }), 2);
  assert.equal(of({ "1": 100, "3": 100, "+Inf": 100 }), 0.99);
  assert.equal(of({ "1": 0, "3": 50, "+Inf": 100 }), 3);
  assert.equal(of({ "1": 0, "3": 0, "+Inf": 0 }), 0);
});

test("slow commits of one member fire the alert, unless they came before the window", () => {
  const commits = (fast: number, slow: number): Window =>
    minuteOf(...histogram(COMMITS, { "0.256": fast, "0.512": fast + slow, "+Inf": fast + slow }));
  const few = minuteOf(...histogram(COMMITS, { "0.128": 1_000, "+Inf": 1_000 }));
  assert.deepEqual(alertsOf(few, commits(97, 3), few), ["etcdHighCommitDurations"]);
  const fast = (count: number): string[] =>
    histogram(COMMITS, { "0.128": count, "0.512": count + 3, "+Inf": count + 3 });
  const samples = growth(minuteOf(...fast(0)).samples, minuteOf(...fast(97)).samples);
  assert.deepEqual(alertsOf({ samples, seconds: 60 }), []);
});

test("each unary method but Defragment is judged by itself", () => {
  const slow = { "0.1": 0, "1": 1, "+Inf": 1 };
  const calls = (method: string, type: string, counts: typeof slow): string[] =>
    histogram(HANDLING, counts, `grpc_method="${method}",grpc_type="${type}",`);
  const others = [
    ...calls("Txn", "unary", { "0.1": 5_000, "1": 5_000, "+Inf": 5_000 }),
    ...calls("Defragment", "unary", slow),
    ...calls("Watch", "bidi_stream", slow),
  ];
  assert.deepEqual(alertsOf(minuteOf(...others)), []);
  const withSlowRange = minuteOf(...others, ...calls("Range", "unary", slow));
  assert.deepEqual(alertsOf(withSlowRange), ["etcdGRPCRequestsSlow"]);
});

test("only the server's own failures count as failed requests", () => {
  const withTwoOf = (code: string): Window =>
    minuteOf(
      'grpc_server_handled_total{grpc_code="OK",grpc_method="Txn"} 98',
      `grpc_server_handled_total{grpc_code="${code}",grpc_method="Txn"} 2`,
    );
  assert.deepEqual(alertsOf(withTwoOf("Canceled")), []);
  assert.deepEqual(alertsOf(withTwoOf("Unavailable")), ["etcdHighNumberOfFailedGRPCRequests"]);
});
