import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { startFixture } from "../../../test/lib/clients/fixture.ts";
import { metric } from "../../../test/lib/cluster/metrics.ts";
import { type Client, kv, StatusError } from "../../client/core/index.ts";
import { fakeClient } from "../../client/core/testkit.ts";
import { type Health, keyOf, Registrar, RELOADING } from "../../client/directory/index.ts";
import { Logger } from "../../common/observe/index.ts";
import { sleep } from "../../common/timers/index.ts";
import { useVirtualTime } from "../../common/timers/testkit.ts";
import { CODE } from "../../wire/proto/index.ts";
import { Drains } from "./drains.ts";

const LIMIT_MS = 2_000;

/** The drain of one instance, in a cluster that answers no call. */
function setUp(t: TestContext) {
  useVirtualTime(t);
  const client = fakeClient({
    unary: () => {
      throw new StatusError(CODE.unavailable, "no leader");
    },
  });
  const machine = machineOf(t, client, "127.0.0.1:80", LIMIT_MS);
  t.after(() => client.close());
  return machine;
}

function machineOf(t: TestContext, client: Client, address = "127.0.0.1:80", limitMs = 600_000) {
  const registrar = new Registrar(client, { ttlSeconds: 600, onError() {} });
  t.after(() => registrar.close({ withdraw: false }));
  const drains = new Drains(client, () => registrar, new Logger({ level: "info", sinks: [] }));
  const offer = { service: "shop", address };
  const { signal } = t;
  const check: { health: Health | undefined } = { health: "passing" };
  const store = (): void => registrar.set({ ...offer, ...drains.verdictOf("shop") });
  drains.add({ offer, health: () => check.health, store }, signal);
  const drain = drains.open({ services: ["shop"], limitMs, signal, onRefusal() {} });
  const begin = (isPaced = false, hasFailed = false): Promise<boolean> =>
    drains.begin([drain], { isPaced, hasFailed, signal });
  /** Ends the drain, and resolves when the cluster has stored or refused that. */
  const pass = (): Promise<void> => (drain.notePassing(), registrar.flush().catch(() => {}));
  return { drains, drain, check, offer, begin, pass };
}

test("an outage holds back the reload of a program that may be listed, and of no other", async (t) => {
  const { check, begin } = setUp(t);
  for (const health of ["passing", undefined] as const) {
    check.health = health;
    for (const isPaced of [false, true]) assert.equal(await begin(isPaced), false);
    await sleep(LIMIT_MS);
  }
  check.health = "failing";
  assert.equal(await begin(), true);
});

test("a restart without an end lets the other machines go on, and its instance stays out", async (t) => {
  const { drains, check, begin } = setUp(t);
  check.health = "failing";
  await begin();
  assert.equal(drains.verdictOf("shop"), RELOADING);
  await sleep(LIMIT_MS + 1);
  assert.equal(drains.verdictOf("shop")?.health, "failing");
});

test("steady changes do not end a turn", async (t) => {
  const { drains, drain, check, begin } = setUp(t);
  check.health = "failing";
  await begin();
  for (let writes = 0; writes < 4; writes++) {
    await sleep(LIMIT_MS / 2);
    drain.noteWrite();
  }
  assert.equal(drains.verdictOf("shop"), RELOADING);
});

test("a program whose record is missing is reloaded only after it is registered", async (t) => {
  const { rpc } = (await startFixture(t, {}, { timeoutMs: 60_000 })).fixture;
  const { begin, pass } = machineOf(t, rpc);
  assert.equal(await begin(), false);
  await pass();
  assert.equal(await begin(), true);
});

test("a store that fills up during a restart keeps no turn", async (t) => {
  const { server, fixture } = await startFixture(t, {}, { timeoutMs: 60_000 });
  const { rpc } = fixture;
  const [first, second] = [machineOf(t, rpc), machineOf(t, rpc, "127.0.0.1:81")];
  await Promise.all([first.pass(), second.pass()]);
  assert.deepEqual([await first.begin(), await second.begin()], [true, false]);
  await server.fillDatabase();
  await first.pass();
  await assert.rejects(second.begin(), /the store is full: make room/);
});

for (const isPaced of [true, false]) {
  const change = isPaced ? "a batch" : "the end of a stage";
  test(`in a full store, ${change} reloads only a program that has failed`, async (t) => {
    const { server, fixture } = await startFixture(t, {}, { timeoutMs: 60_000 });
    const { rpc } = fixture;
    const { offer, begin, pass } = machineOf(t, rpc);
    await pass();
    await server.fillDatabase();
    await assert.rejects(begin(isPaced), /the store is full: make room/);
    assert.equal(await begin(isPaced, true), true);
    await sleep(100);
    await pass();
    assert.equal((await rpc.call(kv.range, { key: keyOf("up", offer) })).count, 1);
  });
}

test("a machine that waits does not read its whole service at each try", async (t) => {
  const { server, fixture } = await startFixture(t, {}, { timeoutMs: 60_000 });
  const { rpc } = fixture;
  const all = Array.from({ length: 30 }, (_, at) => machineOf(t, rpc, `127.0.0.1:${100 + at}`));
  await Promise.all(all.map(({ pass }) => pass()));
  const [first, second] = [all[0]!, all[1]!];
  assert.equal(await first.begin(), true);
  const { host } = new URL(server.endpoints[0]!);
  const sentBytes = () => metric(host, "etcd_network_client_grpc_sent_bytes_total");
  const bytesSentFor = async (tries: number) => {
    const before = await sentBytes();
    for (let done = 0; done < tries; done++) assert.equal(await second.begin(), false);
    return (await sentBytes()) - before;
  };
  const ofFirst = await bytesSentFor(1);
  const ofNextTen = await bytesSentFor(10);
  assert.ok(ofNextTen < ofFirst, `the member sent ${ofFirst} bytes, and then ${ofNextTen}`);
  await first.pass();
  assert.equal(await second.begin(), true);
});
