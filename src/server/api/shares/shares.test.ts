import assert from "node:assert/strict";
import { PageMiss, textToBytes } from "../../../common/base/index.ts";
import { prefixRange, RPC } from "../../../wire/proto/index.ts";
import {
  OWNER,
  READER,
  ROOT,
  testWith,
} from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server, Who } from "../../../../test/reliability/sim/scripted/server.ts";

const OWN = prefixRange(textToBytes("own/"));
const LIMIT = `--memory-limit-bytes=${32 * 1024 * 1024}`;
/** 300 watches of this key count as over a quarter of the limit. */
const LONG_KEY = textToBytes("own/".padEnd(14_000));
const flags = [LIMIT, "--fair-shares"];
const sharesTest = testWith({ flags });
const slicedTest = testWith({ flags, hasShortSlices: true });
const defaultTest = testWith({ flags: [LIMIT], hasShortSlices: true });

function watchMany(server: Server, who: Who, count: number) {
  const call = server.open(RPC.Watch.Watch, undefined, who);
  const another = (): string => {
    call.write({ createRequest: OWN });
    return call.isOpen ? call.answers.at(-1)!.cancelReason : call.outcome;
  };
  for (let i = 0; i < count; i++) call.write({ createRequest: { key: LONG_KEY } });
  return { call, another };
}

/** `HOLDER AMOUNT` for each holder, with "!" if it was refused. */
async function report(server: Server, resource: string): Promise<string[]> {
  const { resources } = await server.call(RPC.Insight.Holders, {}, ROOT);
  const { holdings } = resources.find(({ name }) => name === resource)!;
  return holdings.map((one) => `${one.holder} ${one.amount}${one.refusals > 0 ? "!" : ""}`);
}

/** `connect` opens a connection, and makes a call on it for each of `callers`. */
function connector(server: Server) {
  const closed: string[] = [];
  const connect = (address: string, ...callers: Who[]): (() => void) => {
    const end = server.api.connections.accept(address, () => closed.push(address));
    for (const who of callers) server.open(RPC.KV.Range, { key: OWN.key }, { address, ...who });
    return end;
  };
  return { closed, connect };
}

sharesTest("the user with the most watches is refused first", async ({ leader, enableAuth }) => {
  await enableAuth();
  const leak = watchMany(leader, OWNER, 300);
  leader.memory.fill(0.6);
  assert.equal(leak.another(), "");
  leader.memory.fill(0.66);
  assert.match(leak.another(), /ResourceExhausted.*user "owner" has 301 watches/);
  leader.memory.fill(0.8);
  assert.match(watchMany(leader, OWNER, 0).call.outcome, /share of watches/);
  assert.equal(watchMany(leader, READER, 0).another(), "");
  await leader.call(RPC.KV.Range, OWN, READER);
  leak.call.write({ cancelRequest: { watchId: 1 } });
  assert.deepEqual(await report(leader, "watches"), ["user owner 300!", "user reader 1"]);
  leak.call.cancel();
  leader.memory.fill(0.74);
  assert.equal(watchMany(leader, OWNER, 0).another(), "");
});

sharesTest("streams without watches count, too", async ({ leader, enableAuth }) => {
  await enableAuth();
  leader.memory.fill(0.72);
  const calls = Array.from({ length: 1100 }, () => watchMany(leader, OWNER, 0).call);
  assert.equal(calls.filter(({ isOpen }) => isOpen).length, 1024);
});

sharesTest(
  "a single user keeps all its watches and connections",
  async ({ leader, enableAuth }) => {
    await enableAuth();
    for (const name of ["reader", "guest"]) await leader.call(RPC.Auth.UserDelete, { name }, ROOT);
    const leak = watchMany(leader, OWNER, 300);
    leader.memory.fill(0.74);
    assert.equal(leak.another(), "");
    leader.memory.fill(0.8);
    assert.match(leak.another(), /etcdserver: too many requests$/);
    const { closed, connect } = connector(leader);
    leader.api.connections.limit = 5;
    for (let port = 0; port < 50; port++) connect(`a:${port}`, OWNER);
    assert.deepEqual(closed, []);
  },
);

sharesTest("without users, all hosts meet the same bound", async ({ leader }) => {
  const { connect } = connector(leader);
  for (const address of ["a:1", "b:1"]) connect(address, {});
  const leak = watchMany(leader, { address: "a:1" }, 300);
  leader.memory.fill(0.74);
  assert.equal(leak.another(), "");
  leader.memory.fill(0.8);
  assert.match(leak.another(), /etcdserver: too many requests$/);
  assert.match(watchMany(leader, { address: "b:1" }, 0).another(), /too many requests$/);
  assert.deepEqual(await report(leader, "watches"), ["host a 301!"]);
  assert.equal(leader.api.shareRefusals.watches, 0);
});

defaultTest("by default, users meet only the bounds for all", async ({ leader, enableAuth }) => {
  await enableAuth();
  await Promise.all(Array.from({ length: 300 }, (_, i) => leader.put(`own/${i}`)));
  const leak = watchMany(leader, OWNER, 300);
  leader.memory.fill(0.72);
  assert.deepEqual([leak.another(), watchMany(leader, OWNER, 0).another()], ["", ""]);
  const { closed, connect } = connector(leader);
  leader.api.connections.limit = 5;
  for (let port = 0; port < 50; port++) connect(`a:${port}`, OWNER);
  assert.deepEqual(closed, []);
  await Promise.all(Array.from({ length: 40 }, () => leader.call(RPC.KV.Range, OWN, OWNER)));
  assert.deepEqual(await report(leader, "lists"), []);
  assert.deepEqual(await report(leader, "watches"), ["user owner 302"]);
  // Further watches of anybody would take the memory that is left for small writes.
  leader.memory.fill(0.8);
  assert.match(watchMany(leader, READER, 0).another(), /etcdserver: too many requests$/);
});

defaultTest("by default, many right passwords are no storm", async ({ leader, enableAuth }) => {
  await enableAuth();
  const logIn = () => leader.call(RPC.Auth.Authenticate, { name: "owner", password: "owner" });
  await Promise.all(Array.from({ length: 4000 }, logIn));
  assert.deepEqual(await report(leader, "log-ins"), []);
});

sharesTest(
  "the user with the most connections loses its newest",
  async ({ leader, enableAuth }) => {
    await enableAuth();
    const { closed, connect } = connector(leader);
    const logIn = (name: string, who?: Who) =>
      leader.call(RPC.Auth.Authenticate, { name, password: name }, who);
    leader.api.connections.limit = 5;
    for (const port of [1, 2]) connect(`a:${port}`, OWNER);
    connect("a:3", { ...OWNER, address: "a", connection: "a:3" });
    connect("a:4");
    await logIn("owner", { address: "a:4" });
    connect("proxy:1", OWNER, { token: (await logIn("reader")).token });
    connect("a:5", READER)();
    connect("a:6", READER);
    assert.deepEqual(closed, ["a:4"]);
    assert.equal(leader.api.shareRefusals.connections, 1);
    assert.deepEqual(await report(leader, "connections"), ["user owner 3!", "user reader 1"]);
  },
);

sharesTest(
  "connections without a log-in are not closed, and cost no user one",
  async ({ leader, enableAuth }) => {
    await enableAuth();
    const { closed, connect } = connector(leader);
    connect("a:0", OWNER);
    for (let port = 1; port < 300; port++) connect(`a:${port}`);
    await leader.outcome(RPC.Auth.Authenticate, { name: "owner" }, { address: "a:1" });
    leader.memory.fill(0.66);
    connect("a:300", OWNER);
    assert.deepEqual(closed, []);
    assert.deepEqual(await report(leader, "connections"), ["host a 299", "user owner 2"]);
  },
);

sharesTest(
  "a storm in a user's name does not lock that user out",
  async ({ leader, enableAuth }) => {
    await enableAuth();
    let refused = 0;
    const logIn = (password: string, address: string) =>
      leader.outcome(RPC.Auth.Authenticate, { name: "owner", password }, { address });
    const storm = () => Array.from({ length: 50 }, () => logIn("old", "a:1").then(() => refused++));
    const [before, right, after] = [storm(), logIn("owner", "b:1"), storm()];
    assert.deepEqual([await right, refused < 10], ["ok", true]);
    await Promise.all([...before, ...after]);
    assert.equal(await logIn("owner", "a:1"), "ok");
    assert.deepEqual((await report(leader, "log-ins")).sort(), ["host a 0!", "user owner 0!"]);
  },
);

sharesTest("without users, no host loses a connection", async ({ leader }) => {
  const { closed, connect } = connector(leader);
  leader.memory.fill(0.8);
  for (let port = 0; port < 600; port++) connect(`${"ab"[port % 2]}:${port}`, {});
  assert.deepEqual(closed, []);
  leader.api.connections.limit = 5;
  connect("probe:1");
  assert.deepEqual(closed, []);
});

defaultTest(
  "connections that exhaust the memory cost the largest host one each",
  async ({ leader }) => {
    const { closed, connect } = connector(leader);
    leader.memory.fill(0.89);
    for (let port = 0; port < 100; port++) connect(`a:${port}`, {});
    leader.memory.fill(0.9);
    connect("a:100");
    connect("operator:1");
    assert.deepEqual(closed, ["a:100", "a:99"]);
  },
);

defaultTest("among equal hosts, the new connection is the one that goes", async ({ leader }) => {
  const { closed, connect } = connector(leader);
  leader.memory.fill(0.95);
  // 63 connections count as less than a sixteenth of the limit.
  for (let host = 1; host <= 65; host++) connect(`${host}:1`);
  assert.deepEqual(closed, ["64:1", "65:1"]);
});

defaultTest(
  "streams that exhaust the memory are refused until some have ended",
  async ({ leader }) => {
    const open = () => leader.open(RPC.Lease.LeaseKeepAlive, undefined, {});
    leader.memory.fill(0.95);
    const calls = Array.from({ length: 300 }, open);
    assert.equal(calls.filter(({ isOpen }) => isOpen).length, 256);
    assert.equal(calls.at(-1)!.outcome, "tooManyRequests");
    calls[0]!.cancel();
    assert.deepEqual([open().isOpen, open().isOpen], [true, false]);
    leader.memory.fill(0.89);
    assert.ok(open().isOpen);
  },
);

slicedTest("without users, the lists of a host do not wait for each other", async ({ leader }) => {
  const { connect } = connector(leader);
  for (const address of ["a:1", "b:1"]) connect(address, {});
  await Promise.all(Array.from({ length: 300 }, (_, i) => leader.put(`own/${i}`)));
  leader.memory.fill(0.7);
  const list = () => leader.call(RPC.KV.Range, OWN, { address: "a:1" });
  await Promise.all(Array.from({ length: 40 }, list));
  assert.deepEqual(await report(leader, "lists"), []);
});

slicedTest("cancelled lists do not pile up", async ({ leader, enableAuth }) => {
  await enableAuth();
  await Promise.all(Array.from({ length: 300 }, (_, i) => leader.put(`own/${i}`)));
  const list = () => leader.open(RPC.KV.Range, { ...OWN, serializable: true }, OWNER);
  const flood = Array.from({ length: 40 }, list);
  for (let i = 0; i < 100; i++) list().cancel();
  await flood[0]!.over;
  assert.match((await report(leader, "lists"))[0]!, /^user owner [34]\d$/);
  await Promise.all(flood.map(({ over }) => over));
});

slicedTest("a list that must wait does not look at all others", async ({ leader, enableAuth }) => {
  await enableAuth();
  await Promise.all(Array.from({ length: 300 }, (_, i) => leader.put(`own/${i}`)));
  const list = () => leader.open(RPC.KV.Range, { ...OWN, serializable: true }, OWNER);
  const flood = Array.from({ length: 400 }, list);
  let looks = 0;
  for (const call of flood) {
    Object.defineProperty(call, "isOpen", { get: () => ++looks > 0 && call.ended === undefined });
  }
  await flood[0]!.over;
  assert.match((await report(leader, "lists"))[0]!, /^user owner 39\d$/);
  assert.ok(looks < 30 * flood.length, `${looks} looks`);
  for (const call of flood) call.cancel();
});

slicedTest("the read of an election ends with its call", async ({ leader }) => {
  await Promise.all(Array.from({ length: 300 }, (_, i) => leader.put(`own/${i}`)));
  const ask = () => leader.open(RPC.Election.Leader, { name: textToBytes("own") });
  const flood = Array.from({ length: 60 }, ask);
  await flood[0]!.over;
  for (const call of flood) call.cancel();
  for (let turn = 0; turn < 2 * flood.length; turn++) await leader.member.nextTurn();
  assert.deepEqual(await report(leader, "lists"), []);
});

slicedTest("a lock does not wait for the lists of its user", async (cluster) => {
  const { leader, enableAuth, sleep } = cluster;
  await enableAuth();
  await Promise.all(Array.from({ length: 300 }, (_, i) => leader.put(`own/${i}`)));
  const request = { name: textToBytes("own/lock") };
  const { key } = await leader.call(RPC.Lock.Lock, request, OWNER);
  const waiters = Array.from({ length: 30 }, () => leader.open(RPC.Lock.Lock, request, OWNER));
  await sleep(500);
  const flood = Array.from({ length: 60 }, () => leader.open(RPC.KV.Range, OWN, OWNER));
  await flood[0]!.over;
  await leader.call(RPC.Lock.Unlock, { key }, OWNER);
  assert.equal((await waiters[0]!.over).code, 0);
  assert.ok(flood.filter(({ isOpen }) => isOpen).length >= 20);
  await Promise.all(flood.map(({ over }) => over));
  assert.deepEqual(await report(leader, "lists"), []);
});

const LISTS = {
  ranges: (server: Server) => server.open(RPC.KV.Range, OWN, OWNER),
  txns: (server: Server) => server.open(RPC.KV.Txn, { success: [{ requestRange: OWN }] }, OWNER),
};
const stream = (server: Server) => server.open(RPC.KV.RangeStream, OWN, OWNER);

for (const [kind, list] of Object.entries(LISTS)) {
  slicedTest(`a user's long ${kind} wait for each other`, async ({ leader, enableAuth }) => {
    await enableAuth();
    await Promise.all(Array.from({ length: 300 }, (_, i) => leader.put(`own/${i}`)));
    const flood = Array.from({ length: 40 }, () => list(leader));
    await flood[0]!.over;
    await leader.call(RPC.KV.Range, OWN, READER);
    assert.ok(flood.filter(({ isOpen }) => isOpen).length >= 20);
    flood.splice(30, 1)[0]!.cancel();
    await Promise.all(flood.map(({ over }) => over));
    assert.deepEqual(new Set(flood.map(({ outcome }) => outcome)), new Set(["ok"]));
    assert.deepEqual(await report(leader, "lists"), []);

    leader.memory.fill(0.76);
    assert.match((await list(leader).over).message, /share of lists exceeded: user "owner"/);
    await leader.call(RPC.KV.Range, OWN, READER);
    leader.memory.fill(0.7);
    assert.equal((await list(leader).over).code, 0);
  });
}

for (const [kind, list] of Object.entries({ ...LISTS, streams: stream })) {
  for (const misses of [0, 1]) {
    sharesTest(`short ${kind} count, with ${misses} page loads`, async ({ leader, enableAuth }) => {
      await enableAuth();
      await leader.call(RPC.KV.Put, { key: OWN.key, value: new Uint8Array(40_000) }, OWNER);
      const { store } = leader.member.state;
      leader.member.slicer.loader = () => ({ load: async () => {}, end: () => {} });
      const range = store.range.bind(store);
      store.range = function* (query) {
        if (misses > 0) yield new PageMiss(2);
        return yield* range(query);
      };
      for (let i = 0; i < 60; i++) assert.equal((await list(leader).over).code, 0);
      // Only a caller who is known not to have taken the memory may list now.
      leader.memory.fill(0.8);
      assert.equal(await leader.outcome(RPC.KV.Range, OWN, READER), "ok");
    });
  }
}
