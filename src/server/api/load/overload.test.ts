import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { textToBytes } from "../../../common/base/index.ts";
import { api, decodeMessage } from "../../../wire/proto/index.ts";
import { LoopTime } from "../../process/time.ts";
import { HOST, TestServer } from "../../serve/testkit.ts";

const { ACTIVATE, DEACTIVATE, GET } = api.ALARM_ACTION;
const { NONE, NOSPACE, CORRUPT } = api.ALARM_TYPE;
const NO_SPACE = "etcdserver: mvcc: database space exceeded";
const TOO_MANY = "etcdserver: too many requests";

const parent = mkdtempSync(join(tmpdir(), "quord-limits-"));
after(() => rmSync(parent, { recursive: true }));

const start = (name: string, ...flags: string[]) => TestServer.start(join(parent, name), flags);

test("a page file at its quota raises an alarm, which outlives a restart until it is disarmed", async () => {
  let server = await start("quota", "--quota-backend-bytes=100000");
  const put: string[] = [];
  for (let i = 0; i < 10 && put.at(-1) !== NO_SPACE; i++) {
    put.push(await server.put(`a${i}`, 30_000));
    await server.member.committed();
  }
  assert.equal(put[0], "done");
  assert.equal(put.at(-1), NO_SPACE);
  assert.equal(await server.alarm(GET, NONE), `${NOSPACE}`, "it stands before that is told");
  const { memberId } = server.member.ids;
  const { errors, dbSizeQuota } = await server.status();
  assert.deepEqual(errors, [`memberID:${memberId} alarm:NOSPACE`]);
  assert.equal(dbSizeQuota, 100_000);
  assert.equal(await server.delete("a0"), "done");
  await server.stop();

  server = await start("quota");
  assert.equal(await server.put("a"), NO_SPACE, "with room again it is refused all the same");
  assert.equal(await server.alarm(DEACTIVATE, NOSPACE), `${NOSPACE}`);
  assert.equal(await server.put("a"), "done");
  assert.deepEqual((await server.status()).errors, []);
  await server.stop();
});

test("a put in a nested transaction counts against the quota", async (t) => {
  const server = await start("nested", "--quota-backend-bytes=1000000");
  t.after(() => server.stop());
  const requestPut = { key: Uint8Array.of(97), value: new Uint8Array(1_400_000) };
  const request = { success: [{ requestTxn: { failure: [{ requestPut }] } }] };
  const reply = await server.call("KV/Txn", [api.TxnRequest, request], api.TxnResponse);
  assert.equal(reply, NO_SPACE);
});

test("with --auto-disarm-nospace, the alarm ends below nine tenths of the quota", async () => {
  const server = await start("disarm", "--auto-disarm-nospace");
  await server.alarm(ACTIVATE, NOSPACE);
  assert.equal(await server.put("a"), NO_SPACE);
  while ((await server.alarm(GET, NONE)) !== "") await new Promise((go) => setTimeout(go, 20));
  assert.equal(await server.put("a"), "done");
  await server.stop();
});

test("a corrupt cluster refuses writes and answers reads", async () => {
  const server = await start("corrupt");
  await server.alarm(ACTIVATE, CORRUPT);
  assert.equal(await server.put("a"), "etcdserver: corrupt cluster");
  assert.equal(await server.delete("a"), "etcdserver: corrupt cluster");
  assert.equal(await server.list(), "done");
  await server.stop();
});

test("when memory is scarce, heavy requests are refused and light ones go on", async () => {
  const server = await start("memory");
  for (let i = 0; i < 40; i++) assert.equal(await server.put(`k${i}`, 300_000), "done");
  server.memory.leave(1000);
  assert.equal(await server.put("big", 2000), TOO_MANY);
  assert.equal(await server.put("small", 100), "done");
  assert.equal(await server.list(), TOO_MANY, "a list of 12 MB takes several slices");
  server.memory.leave(0);
  assert.equal(await server.put("small", 100), TOO_MANY);
  assert.equal(await server.delete("k0"), "done", "what makes room is never refused");
  server.memory.fill(0);
  assert.equal(await server.list(), "done");
  await server.stop();
});

test("a delete of more keys than the memory can take is refused, also in a txn", async () => {
  const server = await start("delete");
  await Promise.all(Array.from({ length: 5000 }, (_, i) => server.put(`k${i}`)));
  const range = (end: string) => ({ key: textToBytes("k"), rangeEnd: textToBytes(end) });
  const remove = (end: string) =>
    server.call("KV/DeleteRange", [api.DeleteRangeRequest, range(end)], api.DeleteRangeResponse);
  const nested = { failure: [{ requestTxn: { success: [{ requestDeleteRange: range("l") }] } }] };
  const refusal = "etcdserver: too many keys for the memory limit; delete in parts";
  server.memory.leave(1000);
  assert.equal(await remove("l"), refusal);
  assert.equal(await server.call("KV/Txn", [api.TxnRequest, nested], api.TxnResponse), refusal);
  assert.partialDeepStrictEqual(await remove("k3"), { deleted: 2223 });
  assert.partialDeepStrictEqual(await remove("l"), { deleted: 2777 });
  await server.stop();
});

test("long keys need more memory for their delete", async () => {
  const server = await start("delete-long");
  await Promise.all(Array.from({ length: 5000 }, (_, i) => server.put(`k${i}`.padEnd(200))));
  const all = { key: textToBytes("k"), rangeEnd: textToBytes("l") };
  server.memory.leave(5000 * 600);
  const schema = api.DeleteRangeRequest;
  const answer = await server.call("KV/DeleteRange", [schema, all], api.DeleteRangeResponse);
  await server.stop();
  assert.equal(answer, "etcdserver: too many keys for the memory limit; delete in parts");
});

test("the refusal of a large delete tells a caller without rights nothing of the keys", async () => {
  const server = await start("delete-rights", "--memory-limit-bytes=2000000");
  await Promise.all(Array.from({ length: 5000 }, (_, i) => server.put(`k${i}`)));
  const root = { name: "root", options: { noPassword: true } };
  await server.call("Auth/UserAdd", [api.AuthUserAddRequest, root], api.AuthUserAddResponse);
  await server.call(
    "Auth/UserGrantRole",
    [api.AuthUserGrantRoleRequest, { user: "root", role: "root" }],
    api.AuthUserGrantRoleResponse,
  );
  await server.call("Auth/AuthEnable", [api.AuthEnableRequest, {}], api.AuthEnableResponse);
  server.memory.leave(500_000);
  const range = (key: string, end = "") => ({ key: textToBytes(key), rangeEnd: textToBytes(end) });
  const remove = (end: string) =>
    server.call(
      "KV/DeleteRange",
      [api.DeleteRangeRequest, range("k", end)],
      api.DeleteRangeResponse,
    );
  // One key, if it exists, counts as 8,000.
  const probe = (key: string) => {
    const times = <T>(length: number, op: T) => ({ success: Array.from({ length }, () => op) });
    const inner = times(20, { requestDeleteRange: range(key) });
    const request = times(20, { requestTxn: times(20, { requestTxn: inner }) });
    return server.call("KV/Txn", [api.TxnRequest, request], api.TxnResponse);
  };
  const answers = [await remove("l"), await remove("k1"), await probe("k7"), await probe("none")];
  await server.stop();
  assert.deepEqual(
    answers,
    answers.map(() => "etcdserver: user name is empty"),
  );
});

test("with StopGRPCServiceOnDefrag, the server is not serving while it defragments", async () => {
  const server = await start("defragment", "--feature-gates=StopGRPCServiceOnDefrag=true");
  const watching = server.begin("/grpc.health.v1.Health/Watch", [api.HealthCheckRequest, {}]);
  const request = [api.DefragmentRequest, {}] as [typeof api.DefragmentRequest, object];
  const reply = await server.call("Maintenance/Defragment", request, api.DefragmentResponse);
  assert.ok(typeof reply !== "string" && reply.header === undefined, "as empty as etcd's");
  const { SERVING, NOT_SERVING } = api.SERVING_STATUS;
  const told = watching.sent.map((sent) => decodeMessage(api.HealthCheckResponse, sent).status);
  assert.deepEqual(told, [SERVING, NOT_SERVING, SERVING]);
  await server.stop();
});

test("a burst of 8000 puts does not make a member refuse the next one", async () => {
  const server = await start("behind");
  const { member } = server;
  const puts = Array.from({ length: 8000 }, (_, i) => server.put(`k${i}`));
  const isBehind = () => member.committedIndex - member.state.appliedIndex > 5000;
  while (!isBehind() && member.state.appliedIndex < puts.length) await new Promise(setImmediate);
  assert.equal(await server.put("late"), "done");
  assert.deepEqual(new Set(await Promise.all(puts)), new Set(["done"]));
  await server.stop();
});

/** Time in which others use up every turn: only callers that pass `since` get a share. */
class BusyTime extends LoopTime {
  turns = 0;

  override turnIsSpent(since?: number): boolean {
    return since === undefined;
  }

  override nextTurn(): Promise<void> {
    this.turns++;
    return super.nextTurn();
  }
}

test("puts do not each wait for a turn while others use up every turn", async () => {
  const time = new BusyTime();
  const server = await TestServer.start(join(parent, "busy"), [], { ...HOST, time });
  const before = time.turns;
  const outcomes = await Promise.all(Array.from({ length: 200 }, (_, i) => server.put(`k${i}`)));
  assert.deepEqual(new Set(outcomes), new Set(["done"]));
  assert.ok(time.turns - before < 200);
  await server.stop();
});

test("a call that was reset before it is served reads nothing", async () => {
  const server = await start("reset");
  const { store } = server.member.state;
  await server.list();
  const before = store.counters.ranges;
  for (let i = 0; i < 100; i++) await server.listForNobody();
  assert.equal(store.counters.ranges - before, 100, "the lists that were wanted");
  await server.stop();
});
