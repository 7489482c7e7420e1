import assert from "node:assert/strict";
import type { Method } from "../../../../test/reliability/sim/scripted/call.ts";
import { serverTest } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";
import { bytesToText, concatBytes, textToBytes } from "../../../common/base/index.ts";
import {
  api,
  encodeMessage,
  type Init,
  REQUEST,
  RPC,
  type Schema,
  STAMP_BYTES,
  writeStamp,
} from "../../../wire/proto/index.ts";

const BEGIN_MS = Date.UTC(2026, 2, 1, 10);
const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

/** A server whose wall clock the test sets. */
class Fixture {
  seconds = 0;
  readonly #server: Server;

  constructor(server: Server) {
    this.#server = server;
    server.wallMs = () => BEGIN_MS + this.seconds * 1000;
  }

  async putAt(seconds: number, key: string, bytes = 1): Promise<void> {
    this.seconds = seconds;
    await this.#server.put(key, "v".repeat(bytes));
  }

  /** A request in the name of a user, as the handlers propose it. */
  as<T>(user: string, field: number, schema: Schema<T>, request: Init<T>): Promise<unknown> {
    return new Promise((settle, fail) => {
      const identity = { user, authRevision: 0 };
      this.#server.member.propose(
        field,
        encodeMessage(schema, request),
        { settle, fail },
        identity,
      );
    });
  }

  /** Rejects with the code and text of a refusal. */
  async ask<Q, R>(method: Method<Q, R>, request: Init<Q>): Promise<R> {
    const call = this.#server.open(method, request);
    const { code, message } = await call.over;
    if (code !== 0) throw new Error(`${code} ${message}`);
    return call.answers[0]!;
  }

  page(request: Init<api.ChangesRequest>): Promise<api.ChangesResponse> {
    return this.ask(RPC.History.Changes, request);
  }

  async lines(request: Init<api.ChangesRequest>): Promise<string[]> {
    return (await this.page(request)).changes.map(({ type, kv, timeMs, author, cause }) => {
      const what = `${kv!.modRevision} ${type === 0 ? "put" : "delete"} ${bytesToText(kv!.key)}`;
      const why = Object.keys(api.CAUSE)[cause];
      return `${what} at ${(timeMs - BEGIN_MS) / 1000} by ${author || "nobody"}: ${why}`;
    });
  }

  at(seconds: number): Promise<api.RevisionAtResponse> {
    const request = { timeMs: BEGIN_MS + seconds * 1000 };
    return this.ask(RPC.History.RevisionAt, request);
  }

  async times(revisions: number[]): Promise<number[]> {
    return (await this.ask(RPC.History.Times, { revisions })).timesMs;
  }
}

serverTest("changes tell when, who and why, also after a restart", async ({ leader, until }) => {
  const fixture = new Fixture(leader);
  const key = textToBytes("a");
  await fixture.as("ann", REQUEST.put, api.PutRequest, { key });
  for (const [ID, TTL] of [
    [1n, 1000],
    [2n, 1],
  ] as const) {
    fixture.seconds++;
    await fixture.as("bob", REQUEST.leaseGrant, api.LeaseGrantRequest, { ID, TTL });
    await fixture.as("bob", REQUEST.put, api.PutRequest, { key, lease: ID });
    if (TTL > 1) await fixture.as("ann", REQUEST.leaseRevoke, api.LeaseRevokeRequest, { ID });
  }
  await until(() => leader.member.state.lessor.size === 0);
  await leader.stop();
  fixture.seconds = 100;
  await leader.start();
  const all = await fixture.lines({ key });
  assert.deepEqual(all, [
    "6 delete a at 2 by nobody: LEASE_EXPIRED",
    "5 put a at 2 by bob: REQUEST",
    "4 delete a at 1 by ann: LEASE_REVOKED",
    "3 put a at 1 by bob: REQUEST",
    "2 put a at 0 by ann: REQUEST",
  ]);
  assert.deepEqual(await fixture.lines({ key, author: "ann" }), [all[2], all[4]]);
  assert.deepEqual(await fixture.lines({ key, sinceMs: BEGIN_MS + 1000 }), all.slice(0, 4));
  assert.deepEqual(await fixture.lines({ key, minRevision: 3, maxRevision: 4 }), all.slice(2, 4));
  assert.deepEqual(await fixture.times([3, 1, 7, -1]), [BEGIN_MS + 1000, 0, 0, 0]);
});

serverTest(
  "pages end at their limit and at half a mebibyte, and the last has no cursor",
  async ({ leader }) => {
    const fixture = new Fixture(leader);
    for (const bytes of [1, 2, 3, 600_000]) await fixture.putAt(0, "a", bytes);
    const pages: string[] = [];
    let cursor: Uint8Array = new Uint8Array(0);
    do {
      const page = await fixture.page({ ...ALL, limit: 2, prevKv: true, cursor });
      pages.push(
        page.changes.map((one) => `${one.prevKv?.value.length}>${one.kv!.value.length}`).join(),
      );
      cursor = page.cursor;
    } while (cursor.length > 0);
    assert.deepEqual(pages, ["3>600000", "2>3,1>2", "undefined>1"]);
    const { kv, prevKv } = (await fixture.page({ ...ALL, keysOnly: true, prevKv: true }))
      .changes[0]!;
    assert.deepEqual([kv!.version, kv!.value.length, prevKv!.value.length], [4, 0, 0]);
  },
);

serverTest(
  "a time names the newest revision up to it, or is refused with the reason",
  async ({ leader }) => {
    const fixture = new Fixture(leader);
    assert.equal((await fixture.at(0)).revision, 1);
    // The clock goes back once, and once it is before 1970, which leaves revision 7 without a time.
    for (const seconds of [10, 20, 30, 25, 40, -BEGIN_MS, 50]) await fixture.putAt(seconds, "a");
    const found = async (seconds: number) => {
      const { revision, timeMs, clockWentBack } = await fixture.at(seconds);
      return [revision, (timeMs - BEGIN_MS) / 1000, clockWentBack];
    };
    assert.deepEqual(await found(20), [3, 20, false]);
    assert.deepEqual(await found(27), [5, 25, true]);
    assert.deepEqual(await found(99), [8, 50, false]);
    await assert.rejects(fixture.at(45), /: 9 .*revision 7 has no time/);
    await assert.rejects(fixture.at(9), /: 11 .*revision 2 at 2026-03-01T10:00:10.000Z/);
    await fixture.as("", REQUEST.compaction, api.CompactionRequest, { revision: 3 });
    await assert.rejects(fixture.at(19), /: 11 .*revision 3 at 2026-03-01T10:00:20.000Z/);
    await assert.rejects(fixture.page({ ...ALL, maxRevision: 2 }), /compacted/);
    assert.equal((await fixture.page(ALL)).compactRevision, 3);
  },
);

serverTest("bad requests are refused with their cause", async ({ leader }) => {
  const fixture = new Fixture(leader);
  await assert.rejects(fixture.page({}), /key is not provided/);
  await assert.rejects(fixture.page({ ...ALL, limit: -1 }), /must not be negative/);
  await assert.rejects(fixture.page({ ...ALL, maxRevision: 9 }), /future revision/);
  await assert.rejects(fixture.page({ ...ALL, cursor: Uint8Array.of(255) }), /the cursor/);
  await assert.rejects(fixture.times(Array.from({ length: 10_001 }, () => 2)), /at most 10000/);
});

serverTest(
  "a header inside a client's request sets neither time nor author",
  async ({ leader }) => {
    const fixture = new Fixture(leader);
    const stamp = new Uint8Array(STAMP_BYTES);
    writeStamp(stamp, 5);
    const header = encodeMessage(api.InternalRaftRequest, { header: { username: "root" } });
    const call = leader.open(RPC.KV.Put);
    const put = encodeMessage(api.PutRequest, { key: textToBytes("a") });
    call.onMessage(concatBytes([put, header, stamp]), call);
    await call.over;
    assert.deepEqual(await fixture.lines(ALL), ["2 put a at 0 by nobody: REQUEST"]);
  },
);
