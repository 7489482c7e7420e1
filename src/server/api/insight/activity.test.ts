import assert from "node:assert/strict";
import type { Call } from "../../../../test/reliability/sim/scripted/call.ts";
import { serverTest } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";
import { bytesToText, textToBytes } from "../../../common/base/index.ts";
import { type api, CODE, fail, RPC } from "../../../wire/proto/index.ts";

const MINUTE_MS = 60_000;

const record = (
  server: Server,
  durationMs = 1000,
): Call<api.ActivityRequest, api.ActivityResponse> =>
  server.open(RPC.Insight.Activity, { durationMs, depth: 1 });

serverTest(
  "a report has the reads, writes and events of its own time, and the watchers",
  async ({ leader }) => {
    await Promise.all(Array.from({ length: 301 }, (_, i) => leader.put(`old/${i}`)));
    const key = textToBytes("a/1");
    leader.open(RPC.Watch.Watch, { createRequest: { key } });
    const call = record(leader);
    await leader.put("a/1", "v".repeat(1000));
    await leader.call(RPC.KV.Range, { key });
    await leader.call(RPC.KV.RangeStream, { key });
    await leader.call(RPC.KV.Txn, { success: [{ requestRange: { key } }] });
    const old = { key: textToBytes("old/"), rangeEnd: textToBytes("old0") };
    await leader.call(RPC.KV.DeleteRange, old);
    await call.over;
    const { calls, events, traffic, watchers } = call.answers[0]!;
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
  },
);

serverTest(
  "a report counts calls and refusals by client, and the bytes of an older stream",
  async ({ leader }) => {
    const key = textToBytes("b");
    leader.open(RPC.Watch.Watch, { createRequest: { key } });
    const call = record(leader);
    await leader.call(RPC.KV.Put, { key, value: new Uint8Array(5000) });
    await leader.outcome(RPC.KV.Put, {});
    await call.over;
    const { clients } = call.answers[0]!;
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
  },
);

serverTest(
  "recordings are bounded in time and number, and do not hold up a stop",
  async ({ leader }) => {
    assert.equal(record(leader, MINUTE_MS + 1).ended?.code, CODE.invalidArgument);
    const [first] = Array.from({ length: 8 }, () => record(leader));
    assert.equal(record(leader).ended, fail("tooManyRequests"));
    first!.end({ code: CODE.canceled, message: "reset" });
    const next = record(leader, MINUTE_MS);
    await leader.stop();
    assert.equal(next.ended, fail("stopped"));
  },
);
