import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { bytesToText, textToBytes } from "../../../common/base/index.ts";
import { api, CODE, decodeMessage, fail } from "../../../wire/proto/index.ts";
import type { FakeCall } from "../testkit.ts";
import { LoopTime } from "../../process/time.ts";
import { HOST, TestServer } from "../../serve/testkit.ts";

/** A clock that a test moves on, so that a recording ends when the test is ready. */
class SkippingTime extends LoopTime {
  skippedMs = 0;

  override now(): number {
    return super.now() + this.skippedMs;
  }
}

const MINUTE_MS = 60_000;
const time = new SkippingTime();
const dir = mkdtempSync(join(tmpdir(), "quord-activity-"));
const server = await TestServer.start(dir, [], { ...HOST, time });
// The timers of a server do not keep the process alive.
const alive = setInterval(() => {}, MINUTE_MS);
after(() => {
  clearInterval(alive);
  rmSync(dir, { recursive: true });
});

const record = (durationMs = MINUTE_MS): FakeCall =>
  server.begin("/quordpb.Insight/Activity", [api.ActivityRequest, { durationMs, depth: 1 }]);

test("a report has the reads, writes and events of its own time, and the watchers", async () => {
  await Promise.all(Array.from({ length: 301 }, (_, i) => server.put(`old/${i}`)));
  const key = textToBytes("a/1");
  server.begin("/etcdserverpb.Watch/Watch", [api.WatchRequest, { createRequest: { key } }]);
  const call = record();
  await server.put("a/1", 1000);
  await server.begin("/etcdserverpb.KV/Range", [api.RangeRequest, { key }]).over;
  await server.begin("/etcdserverpb.KV/RangeStream", [api.RangeRequest, { key }]).over;
  await server.begin("/etcdserverpb.KV/Txn", [
    api.TxnRequest,
    { success: [{ requestRange: { key } }] },
  ]).over;
  const old = { key: textToBytes("old/"), rangeEnd: textToBytes("old0") };
  await server.begin("/etcdserverpb.KV/DeleteRange", [api.DeleteRangeRequest, old]).over;
  time.skippedMs += MINUTE_MS;
  await call.over;
  const { calls, events, traffic, watchers } = decodeMessage(api.ActivityResponse, call.sent[0]!);
  assert.deepEqual([calls, events], [5, 1]);
  assert.deepEqual(
    traffic.map((row) => [bytesToText(row.prefix), row.reads, row.writes]),
    [
      ["old/", 0, 301],
      ["a/", 3, 1],
    ],
  );
  const { readBytes, writtenBytes } = traffic[1]!;
  assert.deepEqual(
    [readBytes, writtenBytes].map((bytes) => Math.floor(bytes / 1000)),
    [3, 1],
  );
  assert.deepEqual(
    watchers.map((row) => [bytesToText(row.prefix), row.watchers]),
    [["a/", 1]],
  );
});

test("a report counts calls and refusals by client, and the bytes of an older stream", async () => {
  const key = textToBytes("b");
  server.begin("/etcdserverpb.Watch/Watch", [api.WatchRequest, { createRequest: { key } }]);
  const call = record();
  await server.put("b", 5000);
  await server.put("");
  time.skippedMs += MINUTE_MS;
  await call.over;
  const { clients } = decodeMessage(api.ActivityResponse, call.sent[0]!);
  const kB = (bytes: number): number => Math.floor(bytes / 1000);
  assert.deepEqual(
    clients.map((row) => [
      row.host,
      row.calls,
      row.refusals,
      kB(row.requestBytes),
      kB(row.responseBytes),
    ]),
    [["test", 2, 1, 5, 5]],
  );
});

test("recordings are bounded in time and number, and do not hold up a stop", async () => {
  assert.equal(record(MINUTE_MS + 1).ended?.code, CODE.invalidArgument);
  const [first] = Array.from({ length: 8 }, () => record());
  assert.equal(record().ended, fail("tooManyRequests"));
  first!.end({ code: CODE.canceled, message: "reset" });
  const next = record();
  await server.stop();
  assert.equal(next.ended, fail("stopped"));
});
