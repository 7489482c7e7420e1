import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { fail, MESSAGE_TYPE, type Message } from "../../wire/proto/index.ts";
import { once } from "node:events";
import { request } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { Writer, writeRaftMessage } from "../../wire/proto/index.ts";
import { MemoryStorage } from "../raft/index.ts";
import {
  fetchDowngradeEnabled,
  fetchMembers,
  fetchReport,
  hashKv,
  promote,
  renewLease,
  timeToLive,
} from "./calls.ts";
import { createPeerServer, type PeerServerOptions } from "./server.ts";
import { FakeInbox, messageOf, type RecordingLogger, transportOptions } from "./testkit.ts";
import { Transport } from "./transport.ts";

type Fields = Readonly<Record<string, string>>;
const OURS: Fields = {
  "x-etcd-cluster-id": "c1",
  "x-server-version": "3.7.0",
  "x-min-cluster-version": "3.0.0",
};

/** The peer port of member `a` in cluster `c1`. Member `d` was removed. */
async function fixture(t: TestContext, options?: PeerServerOptions) {
  const inbox = new FakeInbox({ memberId: 0xan, clusterId: 0xc1n });
  inbox.removed.add(0xdn);
  const transport = new Transport(transportOptions([]), inbox);
  const server = createPeerServer(Promise.resolve(transport), options).listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(async () => {
    await transport.stop();
    server.close().closeAllConnections();
  });
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  /** Resolves to the status and the body. */
  const ask = async (
    line: string,
    body: string | Uint8Array = "",
    fields: Fields = {},
  ): Promise<string> => {
    const [method, path] = line.split(" ");
    const headers = { ...OURS, ...fields, "content-length": body.length };
    const sent = request(url, { method, path, headers, agent: false }).end(body);
    const [response] = await once(sent, "response").catch(() => []);
    if (response === undefined) return "closed";
    return `${response.statusCode} ${response.headers.location ?? (await text(response).catch(() => ""))}`.trim();
  };
  return {
    inbox,
    transport,
    url,
    ask,
    route: { urls: [url], timeoutMs: 60_000, dialTimeoutMs: 60_000 },
  };
}

function encoded(fields: Partial<Message>): Uint8Array {
  const w = new Writer();
  writeRaftMessage(
    w,
    messageOf({ type: MESSAGE_TYPE.heartbeat, from: 0xbn, to: 0xan, term: 1, ...fields }),
  );
  return w.copy();
}

test("each path takes only its method", async (t) => {
  const { ask } = await fixture(t);
  const paths = {
    POST: [
      "/members",
      "/version",
      "/members/hashkv",
      "/downgrade/enabled",
      "/raft/stream/message/b",
    ],
    GET: ["/raft", "/raft/snapshot", "/leases", "/quord/leases", "/members/promote/1"],
  };
  for (const [method, refused] of Object.entries(paths)) {
    for (const path of refused)
      assert.equal(await ask(`${method} ${path}`), "405 Method Not Allowed", path);
  }
});

test("a bad request gets its status and cause", async (t) => {
  const { ask, transport, url } = await fixture(t);
  transport.setPeer(0xbn, [url]);
  for (const [line, answer, body] of [
    ["GET /nothing", "404 404 page not found"],
    ["GET /%zz", "400 400 Bad Request"],
    ["GET //version?a", "307 /version?a"],
    ["OPTIONS *", "200"],
    ["GET *", "400"],
    ["POST /members/promote/x", "404 member x not found in cluster"],
    [`POST /members/promote/${2n ** 64n}`, `404 member ${2n ** 64n} not found in cluster`],
    [`POST /members/promote/${2n ** 64n - 1n}`, "404 membership: ID not found"],
    ["POST /leases", "400 error unmarshalling request", "\n"],
    ["POST /leases/internal", "closed"],
    ["POST /quord/leases", "503 not a primary lessor", new Uint8Array(64 * 1024)],
    ["GET /raft/stream/other/b", "404 invalid path"],
    ["GET /raft/stream/message/10000000000000000", "404 invalid from"],
    ["GET /raft/stream/message/ffffffffffffffff", "404 error sender not found"],
    ["GET /raft/stream/message/d", "410 removed member"],
    ["GET /raft/stream/msgapp/b", "412 to field mismatch"],
    ["POST /raft/snapshot", "400 failed to decode raft message (EOF)"],
    ["POST /raft/snapshot", "400 failed to decode raft message (unexpected EOF)", "abc"],
  ] as const) {
    assert.equal(await ask(line, body), answer, line);
  }
});

test("raft gets only messages for this member, from a compatible member of its cluster", async (t) => {
  const { ask, inbox } = await fixture(t);
  for (const [message, fields, answer] of [
    [{}, { "x-server-version": "3.0.0" }, "204"],
    [{}, { "x-server-version": "2.9.9" }, "412 incompatible version"],
    [{}, { "x-server-version": "" }, "412 incompatible version"],
    [{}, { "x-server-version": "three" }, "closed"],
    [{}, { "x-min-cluster-version": "3.7.9" }, "204"],
    [{}, { "x-min-cluster-version": "3.8.0" }, "412 incompatible version"],
    [{}, { "x-min-cluster-version": "three" }, "closed"],
    [{}, { "x-etcd-cluster-id": "c2" }, "412 cluster ID mismatch"],
    [{}, { "x-etcd-cluster-id": "" }, "412 cluster ID mismatch"],
    [{ from: 0xdn }, {}, "500"],
    [{ to: 0xen }, {}, "500"],
  ] as const) {
    assert.equal(await ask("POST /raft", encoded(message), fields), answer);
    assert.equal(inbox.received.splice(0).length, answer === "204" ? 1 : 0);
  }
});

test("a snapshot is checked like a message before it is stored", async (t) => {
  const { ask } = await fixture(t);
  const snap = { type: MESSAGE_TYPE.snap, snapshot: new MemoryStorage().snapshot()! };
  for (const [message, fields, answer] of [
    [{}, {}, /^400 wrong raft message type/],
    [snap, { "x-etcd-cluster-id": "c2" }, /^412 cluster ID mismatch/],
    [{ ...snap, from: 0xdn }, {}, /^500 .*from removed member/],
    [{ ...snap, to: 0xen }, {}, /^500 .*to mismatch member/],
    [snap, {}, /^500 failed to save KV snapshot .*stopped/],
  ] as const) {
    const head = encoded(message);
    const body = Uint8Array.of(0, 0, 0, 0, 0, 0, 0, head.length, ...head);
    assert.match(await ask("POST /raft/snapshot", body, fields), answer);
  }
});

test("the revision of a hash is read as Go reads JSON", async (t) => {
  const { ask, inbox, route } = await fixture(t);
  inbox.hash = async (hashRevision) => ({
    kind: "value",
    value: { hash: 1, compactRevision: 2, hashRevision, revision: 9 },
  });
  const hash = '200 {"header":{"revision":9},"hash":1,"compact_revision":2';
  assert.equal(
    await ask("GET /members/hashkv", '{"revision":1,"Revision":5}'),
    `${hash},"hash_revision":5}`,
  );
  for (const body of ["null", "{}"])
    assert.equal(await ask("GET /members/hashkv", body), `${hash}}`);
  for (const body of [
    "",
    "[]",
    "5",
    '{"revision":1.0}',
    '{"revision":"1"}',
    `{"revision":${2n ** 63n}}`,
  ]) {
    assert.equal(await ask("GET /members/hashkv", body), "400 error unmarshalling request", body);
  }
  assert.deepEqual(await hashKv({ ...route, clusterId: 0xc1n }, 5), await inbox.hash(5));
  assert.deepEqual(await hashKv({ ...route, clusterId: 0xc2n }, 5), {
    kind: "refused",
    failure: fail("clusterIdMismatch"),
  });
});

test("only a lease that the leader does not know counts as gone", async (t) => {
  const { ask, inbox, route } = await fixture(t);
  for (const [reply, status, kind] of [
    [{ kind: "refused", failure: fail("leaseNotFound") }, /^404/, "refused"],
    [{ kind: "refused", failure: fail("notPrimaryLessor") }, /^400/, "unreached"],
    [{ kind: "unreached", reason: "late" }, /^408/, "unreached"],
  ] as const) {
    inbox.ttl = inbox.lease = reply;
    assert.match(await ask("POST /leases"), status);
    assert.equal((await renewLease(route, 1n)).kind, kind);
    assert.equal((await timeToLive(route, { lease: 1n, keys: false })).kind, kind);
  }
});

test("the arguments of a forwarded request reach the leader", async (t) => {
  const { inbox, route } = await fixture(t);
  const spies = [t.mock.method(inbox, "promote"), t.mock.method(inbox, "timeToLive")];
  inbox.promoted = { kind: "refused", failure: fail("notLeader") };
  assert.equal((await promote(route, 17n, "token")).kind, "unreached");
  await timeToLive(route, { lease: 5n, keys: true });
  assert.deepEqual(
    spies.map(({ mock }) => mock.calls[0]!.arguments),
    [[17n, "token"], [{ lease: 5n, keys: true }]],
  );
});

test("a new member learns about the cluster from the first URL that answers", async (t) => {
  const closed = await fixture(t, { admits: () => false });
  assert.match(await closed.ask("GET /members"), /^403/);
  const { inbox, route: direct, url } = await fixture(t);
  const route = { ...direct, urls: [closed.url, url] };
  assert.deepEqual(await fetchMembers(route), {
    kind: "value",
    value: { clusterId: 0xc1n, json: "[]\n" },
  });
  for (const value of [true, false]) {
    inbox.downgrade = { kind: "value", value };
    assert.deepEqual(await fetchDowngradeEnabled(route), inbox.downgrade);
  }
  inbox.downgrade = { kind: "refused", failure: fail("unhealthy") };
  assert.equal((await fetchDowngradeEnabled(route)).kind, "unreached");
});

test("a process without a report says why", async (t) => {
  for (const [report, reply] of [
    [undefined, { kind: "unreached", reason: "it runs without --members-file" }],
    [() => undefined, { kind: "unreached", reason: "it is starting" }],
    [() => "{}", { kind: "value", value: "{}" }],
  ] as const) {
    assert.deepEqual(await fetchReport((await fixture(t, { report })).route), reply);
  }
});

test("without a stream, 4 messages are posted at a time, 64 wait, and more are dropped", async (t) => {
  const { inbox, url } = await fixture(t);
  const own = new FakeInbox({ memberId: 0xbn, clusterId: 0xc1n });
  const sender = new Transport(transportOptions([]), own);
  t.after(() => sender.stop());
  sender.setPeer(0xan, [url]);
  const beat = messageOf({ type: MESSAGE_TYPE.heartbeat, from: 0xbn, to: 0xan, term: 1 });
  sender.send(Array<Message>(69).fill(beat));
  assert.deepEqual([own.unreachable, [...sender.metrics.sendFailures]], [[], [["a", 1]]]);
  await inbox.has(68);
});

test("without a stream, entries go before a full queue of heartbeats", async (t) => {
  const { inbox, url } = await fixture(t);
  const sender = new Transport(
    transportOptions([]),
    new FakeInbox({ memberId: 0xbn, clusterId: 0xc1n }),
  );
  t.after(() => sender.stop());
  sender.setPeer(0xan, [url]);
  const beat = messageOf({ type: MESSAGE_TYPE.heartbeat, from: 0xbn, to: 0xan, term: 1 });
  const entries = [{ type: 0, term: 1, index: 1, data: new Uint8Array(1) }];
  sender.send([...Array<Message>(68).fill(beat), { ...beat, type: MESSAGE_TYPE.app, entries }]);
  await inbox.has(69);
  assert.notEqual(inbox.received.at(-1)!.type, MESSAGE_TYPE.app);
});

test("an answer above its limit counts as no answer", async (t) => {
  for (const [length, kind] of [
    [2 ** 20, "value"],
    [2 ** 20 + 1, "unreached"],
  ] as const) {
    const { route } = await fixture(t, { report: () => "x".repeat(length) });
    assert.equal((await fetchReport(route)).kind, kind);
  }
});

test("requests go to a peer's latest URLs, and a member is no peer of itself", async (t) => {
  const [{ transport }, old, moved] = [await fixture(t), await fixture(t), await fixture(t)];
  const features = { raisesLearnersMax: true, quotaBytes: 2 ** 33 };
  moved.inbox.versions = { ...old.inbox.versions, server: "3.8.0", ...features };
  for (const { url, inbox } of [old, moved]) {
    transport.setPeer(0xbn, [url]);
    assert.deepEqual(await transport.version(0xbn), { kind: "value", value: inbox.versions });
  }
  transport.setPeer(0xan, [old.url]);
  transport.removePeer(0xbn);
  assert.deepEqual([transport.isPeer(0xan), transport.isPeer(0xbn)], [false, false]);
});

test("the URLs of at most 64 unknown senders are remembered", async (t) => {
  const { transport, url } = await fixture(t);
  for (let id = 100n; id < 170n; id++) transport.meet(id, [url]);
  const { kept } = transport.local.logger as RecordingLogger;
  assert.equal(kept.filter((line) => line.startsWith("added new remote peer")).length, 64);
});
