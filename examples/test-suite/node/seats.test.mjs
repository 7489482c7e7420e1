// These tests use the API alone, so they also run against the server in QUORD_ENDPOINTS.
import assert from "node:assert/strict";
import { after, beforeEach, test } from "node:test";
import { connect, LeaseLostError } from "quord/client";
import { startTestServer } from "quord/testing";
import { hold, holder } from "../seats.js";

const server = process.env.QUORD_ENDPOINTS ? undefined : await startTestServer();
const client = connect({ endpoints: server?.endpoints ?? process.env.QUORD_ENDPOINTS });

beforeEach(() => (server ? server.reset() : client.delete({ prefix: "seats/" })));
after(async () => {
  await client.close();
  await server?.close();
});

test("one of many customers gets the seat", async () => {
  const customers = ["ann", "bob", "eve"];
  const got = await Promise.all(customers.map((customer) => hold(client, "1A", customer)));
  assert.deepEqual(
    customers.filter((_, i) => got[i]),
    [await holder(client, "1A")],
  );
});

test("a seat is free again when its lease ends", async () => {
  const lease = await client.lease();
  assert.equal(await hold(client, "1A", "ann", lease), true);
  await lease.revoke();
  assert.equal(await holder(client, "1A"), undefined);
  await assert.rejects(hold(client, "1A", "ann", lease), LeaseLostError);
});

test("a watcher sees who takes a seat", async () => {
  const changes = client.watch({ prefix: "seats/" });
  await hold(client, "1A", "bob");
  for await (const { key, entry } of changes) {
    assert.deepEqual([key, entry.text], ["seats/1A", "bob"]);
    break;
  }
});
