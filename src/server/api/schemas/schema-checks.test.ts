// Needs its own process: it counts the threads that the process starts.
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { bytesToText, concatBytes, textToBytes as bytes } from "../../../common/base/index.ts";
import { policyKey } from "../../../wire/policy/index.ts";
import {
  api,
  decodeMessage,
  encodeMessage,
  type Init,
  prefixRange,
  REQUEST,
  type Schema,
} from "../../../wire/proto/index.ts";
import { freshDir } from "../../../../test/lib/processes.ts";
import { until } from "../../../../test/lib/until.ts";
import { FakeCall } from "../testkit.ts";
import { TestServer } from "../../serve/testkit.ts";

let threads = 0;
process.on("worker", () => threads++);
const server = await TestServer.start(freshDir(), ["--bcrypt-cost=4"]);
after(() => server.stop());

const schema = { properties: { workers: { type: "integer" } }, required: ["workers"] };
const stored = (fields: object) => bytes(JSON.stringify({ version: 1, ...fields }));
const pair = (key: string, value: string) => ({ key: bytes(key), value: bytes(value) });
let metadata = {};
let address = "test";

async function begin<Q>(path: string, type: Schema<Q>, request: Init<Q>): Promise<FakeCall> {
  const call = new FakeCall(path, metadata);
  Object.assign(call.caller, { address });
  server.api.serve(call);
  call.onMessage(encodeMessage(type, request), call);
  await call.over;
  return call;
}
/** Resolves to the text of the refusal, or "". */
const send = async <Q>(path: string, type: Schema<Q>, request: Init<Q>) =>
  (await begin(path, type, request)).ended!.message;
async function ask<Q, R>(path: string, type: Schema<Q>, request: Init<Q>, reply: Schema<R>) {
  const call = await begin(path, type, request);
  if (call.ended!.code !== 0) throw new Error(call.ended!.message);
  return decodeMessage(reply, concatBytes(call.sent));
}
const put = (request: Init<api.PutRequest>) =>
  send("/etcdserverpb.KV/Put", api.PutRequest, request);
const write = (key: string, value: string) => put(pair(key, value));
const txn = (request: Init<api.TxnRequest>) =>
  send("/etcdserverpb.KV/Txn", api.TxnRequest, request);
const setPolicy = (name: string, fields: object) =>
  put({ key: policyKey(name), value: stored(fields) });
const check = (key: string, value: string) =>
  ask("/quordpb.Policies/Check", api.PolicyCheckRequest, pair(key, value), api.PolicyCheckResponse);
const tryPolicy = (fields: object) => {
  const request = { name: "new", policy: stored(fields) };
  return ask("/quordpb.Policies/Try", api.PolicyTryRequest, request, api.PolicyTryResponse);
};
const policy = (name: string) => server.api.policies.get(policyKey(name))!;

test("without a schema no validator is loaded", async () => {
  assert.equal(await setPolicy("limits", { prefix: "", maxKeys: 9999 }), "");
  assert.equal(await write("a", "1"), "");
  assert.deepEqual((await check("a", "1")).verdicts, []);
  assert.equal((await tryPolicy({ prefix: "" })).brokenCount, 0);
  assert.equal(threads, 0);
});

test("puts, both branches of a txn and rollbacks keep the schema", async () => {
  await write("shop/workers", "eight");
  const toRevision = server.member.state.store.currentRevision;
  assert.equal(await setPolicy("shop", { prefix: "shop", schema }), "");
  assert.equal(threads, 1);
  const refusal = "quord: policy shop, schema: shop/workers: must be integer (type)";
  assert.equal(await put({ key: bytes("shop/workers"), ignoreValue: true }), "");
  assert.equal(await write("shop/workers", "nine"), refusal);
  assert.equal(await write("shop/workers", "9"), "");
  assert.equal(await write("shopping/workers", "nine"), "");
  const many = Array.from({ length: 100 }, (_, i) => ({ requestPut: pair(`shop/${i}`, "1") }));
  const bad = { requestPut: pair("shop/workers", "x") };
  assert.equal(await txn({ failure: [...many, bad] }), refusal);
  assert.equal(await txn({ success: [{ requestTxn: { success: [bad] } }] }), refusal);
  assert.equal(await txn({ success: many }), "");
  const rollback = { ...prefixRange(bytes("shop/")), toRevision };
  assert.equal(await send("/quordpb.History/Rollback", api.RollbackRequest, rollback), refusal);
  assert.equal(policy("shop").enforced!.violations.enforce.schema, 4);
});

test("a policy that only warns counts, and Check gives its verdict", async () => {
  await setPolicy("warns", { prefix: "warns/", schema, mode: "warn" });
  assert.equal(await write("warns/workers", "x"), "");
  await until(() => policy("warns").enforced!.violations.warn.schema === 1);
  const verdict = { policy: "warns", problem: "must be integer (type)", onlyWarns: true };
  assert.deepEqual((await check("warns/workers", "x")).verdicts, [verdict]);
});

test("a broken schema is refused; one that came through etcd is reported and ignored", async () => {
  const fields = {
    prefix: "odd/",
    parse: true,
    schema: { type: "integer", unevaluatedItems: false },
  };
  const named = /policy \w+ is not valid: .*"unevaluatedItems" at # is not supported/;
  assert.match(await setPolicy("odd", fields), named);
  await assert.rejects(tryPolicy(fields), named);
  const entry = encodeMessage(api.PutRequest, { key: policyKey("odd"), value: stored(fields) });
  await new Promise((done) =>
    server.member.propose(REQUEST.put, entry, { settle: done, fail: done }),
  );
  await until(() => policy("odd").problems.length === 1);
  assert.equal(await write("odd/", "x"), "");
  assert.equal(await write("odd/a.json", "{}"), "");
  assert.match(await write("odd/a.json", "{"), /odd, parse: /);
});

test("with parse, a file must parse in puts and transactions, and its bytes stay", async () => {
  assert.equal(await write("files/old.json", "{"), "");
  const fields = { prefix: "files", parse: true };
  const { broken } = await tryPolicy(fields);
  assert.deepEqual(
    broken.map(({ key }) => bytesToText(key)),
    ["files/old.json"],
  );
  assert.equal(await setPolicy("files", fields), "");
  const problem = "not valid YAML: line 2, column 1: a tab cannot indent: use spaces";
  const refusal = `quord: policy files, parse: files/a.yml: ${problem}`;
  assert.equal(await write("files/a.yml", "a:\n\tb: 1"), refusal);
  assert.equal(
    await txn({ failure: [{ requestPut: pair("files/a.yml", "a:\n\tb: 1") }] }),
    refusal,
  );
  assert.match(await write("files.toml", "a"), /parse: files.toml: not valid TOML: line 1/);
  assert.equal(policy("files").enforced!.violations.enforce.parse, 3);
  const verdict = { policy: "files", problem, onlyWarns: false };
  assert.deepEqual((await check("files/a.yml", "a:\n\tb: 1")).verdicts, [verdict]);
  assert.deepEqual((await check("files/a.yml", "a: 1")).verdicts, []);

  const file = pair("files/a.yml", "\uFEFFa:   1 # one\r\n---\r\n");
  assert.equal(await put(file), "");
  const { kvs } = await ask(
    "/etcdserverpb.KV/Range",
    api.RangeRequest,
    { key: file.key },
    api.RangeResponse,
  );
  assert.equal(bytesToText(kvs[0]!.value), bytesToText(file.value));
  assert.equal(await put({ key: bytes("files/a.png"), value: Uint8Array.of(0xff) }), "");
});

test("only with parse does a schema describe files, and other keys stay its properties", async () => {
  await setPolicy("app", { prefix: "app/", schema });
  assert.equal(await write("app/a.yaml", "workers: ["), "");
  const fields = { prefix: "app/", parse: true, schema };
  assert.deepEqual((await tryPolicy(fields)).skippedRules, []);
  await setPolicy("app", fields);
  assert.match(await write("app/a.yaml", "workers: ["), /app, parse: app\/a.yaml: not valid/);
  assert.match(await write("app/a.yaml", "workers: x"), /app, schema: app\/a.yaml: line 1, col/);
  assert.equal(await write("app/a.yaml", "workers: 1"), "");
  assert.match(await write("app/workers", "x"), /app, schema: app\/workers: must be integer/);
});

test("a costly value is refused, while the writes of other connections go on", async () => {
  await setPolicy("costly", { prefix: "costly", schema: { pattern: "^(?=a)(a+)+$" } });
  const costly = write("costly", `${"a".repeat(60)}!`);
  address = "other";
  assert.equal(await Promise.race([costly, write("free", "1")]), "");
  assert.match(await costly, /costly: its check was stopped after 500 ms of CPU time$/);
  assert.equal(await write("shop/workers", "2"), "");
});

test("Try lets other work run between the batches of keys that it passes over", async (t) => {
  const puts = Array.from({ length: 128 }, (_, i) => ({ requestPut: pair(`others/${i}`, "1") }));
  assert.equal(await txn({ success: puts }), "");
  const { store } = server.member.state;
  const visitKeys = store.visitKeys.bind(store);
  const steps: string[] = [];
  t.mock.method(store, "visitKeys", (...args: Parameters<typeof visitKeys>) => {
    steps.push("batch");
    setImmediate(() => steps.push("turn"));
    return visitKeys(...args);
  });
  assert.equal((await tryPolicy({ prefix: "other", schema })).unchecked, "");
  assert.deepEqual(steps.slice(0, 5), ["batch", "turn", "batch", "turn", "batch"]);
});

test("Try lists the stored keys that break a schema, and only those the caller may read", async () => {
  const fields = { prefix: "shop/", schema: { ...schema, additionalProperties: { const: 0 } } };
  await write("shop/100", "1");
  const all = await tryPolicy(fields);
  assert.deepEqual([all.brokenCount, all.broken.length, all.unchecked], [101, 100, ""]);
  assert.deepEqual(all.skippedRules, ["required at #"]);

  const auth = "/etcdserverpb.Auth/";
  for (const name of ["root", "ann"]) {
    await send(`${auth}UserAdd`, api.AuthUserAddRequest, { name, password: "p" });
    await send(`${auth}RoleAdd`, api.AuthRoleAddRequest, { name });
    await send(`${auth}UserGrantRole`, api.AuthUserGrantRoleRequest, { user: name, role: name });
  }
  const { READ, WRITE } = api.PERMISSION_TYPE;
  for (const perm of [
    { permType: READ, key: bytes("shop/7") },
    { permType: WRITE, key: policyKey("new") },
  ]) {
    await send(`${auth}RoleGrantPermission`, api.AuthRoleGrantPermissionRequest, {
      name: "ann",
      perm,
    });
  }
  await send(`${auth}AuthEnable`, api.AuthEnableRequest, {});
  await assert.rejects(tryPolicy(fields), /user name is empty/);
  const login = { name: "ann", password: "p" };
  const { token } = await ask(
    `${auth}Authenticate`,
    api.AuthenticateRequest,
    login,
    api.AuthenticateResponse,
  );
  metadata = { token };
  const own = await tryPolicy(fields);
  assert.deepEqual(
    own.broken.map(({ key }) => bytesToText(key)),
    ["shop/7"],
  );
  assert.match(own.unchecked, /may not read/);
  await assert.rejects(check("shop/workers", "x"), /permission denied/);
  assert.match(await write("shop/workers", "x"), /permission denied/);
});
