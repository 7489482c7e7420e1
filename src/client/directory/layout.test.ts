import assert from "node:assert/strict";
import { test } from "node:test";
import { kv } from "../core/index.ts";
import {
  addressProblem,
  BrokenRecord,
  drain,
  hostPortOf,
  keyOf,
  listingOf,
  nameProblem,
  offerProblem,
  readTxn,
  removeTxn,
  storeTxn,
  undrain,
} from "./index.ts";
import { startFixture } from "../../../test/lib/clients/fixture.ts";

const A = { service: "api", address: "a:1" };

test("a name is one DNS label in lower case", () => {
  for (const name of ["a", "api-2", "9", "x".repeat(63)])
    assert.equal(nameProblem(name), undefined);
  for (const name of ["", "Api", "a.b", "a/b", "-a", "a-", "a_b", "a\n", "x".repeat(64)])
    assert.match(nameProblem(name)!, /^the name of a service has [^\n]*$/);
});

test("an address has a host that can do no harm in a file, and a port", () => {
  assert.deepEqual(hostPortOf("[fd00::7]:80"), { host: "fd00::7", port: 80 });
  for (const good of ["10.0.0.7:65535", "db_1.internal.:1"])
    assert.equal(addressProblem(good), undefined);
  const bad = "a|:80|a:0|a:080|a:65536|::1:80|[a]:80|[fe80::1%e]:1|10.0.0:80|a..b:1|a;b:1|a\n:1";
  for (const address of [...bad.split("|"), "http://a:80", "-a:1"])
    assert.match(addressProblem(address)!, /^an address is host:port[^\n]*$/, address);
  assert.match(offerProblem({ ...A, address: "0.0.0.0:80" })!, /to listen on/);
  assert.match(offerProblem({ ...A, metadata: "x".repeat(20_000) })!, /may take 16384/);
});

test("one transaction stores an instance unless it is drained", async (t) => {
  const { fixture } = await startFixture(t);
  const store = async () => (await fixture.rpc.call(kv.txn, storeTxn(A, 0n))).succeeded;
  assert.equal(await store(), true);
  const record = await fixture.client.get(keyOf("up", A));
  assert.equal(record!.text, '{"Op":0,"Addr":"a:1","Metadata":null,"Version":1}');
  await drain(fixture.rpc, { ...A, reason: "", since: "" }, {});
  assert.equal(await store(), false);
  assert.deepEqual(await fixture.keys(), ["services-down/api/a:1", "services-drained/api/a:1"]);
  await undrain(fixture.rpc, A, {});
  assert.deepEqual(await fixture.keys(), ["services/api/a:1"]);
  await fixture.rpc.call(kv.txn, removeTxn(A));
  assert.deepEqual(await fixture.keys(), []);
});

test("records of other programs are instances, with their metadata as text", async (t) => {
  const { fixture } = await startFixture(t);
  const metadata = '{"id":9007199254740993,"n":1,"deep":{"a":[1]},"__proto__":"x"}';
  await fixture.client.put("services/api/7587", `{"Op":0,"Addr":"a:1","Metadata":${metadata}}`);
  await fixture.client.put("services/api/b:1", '{"Addr":"b:1","Metadata":"blue"}');
  await fixture.client.put("services/api/twice", '{"Addr":"b:1"}');
  await fixture.client.put("services/api/junk", "?");
  await fixture.client.put("services/api/", "");
  await fixture.client.put("services/api-admin/c:1", '{"Addr":"c:1"}');
  const errors: Error[] = [];
  const answer = await fixture.rpc.call(kv.txn, readTxn("api"));
  const { healthy } = listingOf("api", answer, (error) => errors.push(error));
  assert.equal(
    JSON.stringify(healthy.map((instance) => instance.metadata)),
    '[{"id":"9007199254740993","n":"1","deep":"{\\"a\\":[1]}","__proto__":"x"},{"value":"blue"}]',
  );
  assert.deepEqual(errors, [new BrokenRecord("services/api/junk", "the value is not JSON")]);
});
