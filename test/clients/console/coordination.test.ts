/** The console's routes for services, leases and locks, against a real member. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import {
  listLeases,
  revokeLease,
  showLease,
} from "../../../src/apps/console/api/coordination/leases.ts";
import type { KeyName } from "../../../src/apps/console/api/leases-types.ts";
import { listLocks, showLock } from "../../../src/apps/console/api/coordination/locks.ts";
import type { ApiRequest } from "../../../src/apps/console/api/request.ts";
import {
  drainInstance,
  listServices,
  showService,
  undrainInstance,
} from "../../../src/apps/console/api/coordination/services.ts";
import { type Client, kv, lease } from "../../../src/client/core/index.ts";
import { type Offer, removeTxn, storeTxn } from "../../../src/client/directory/index.ts";
import { connect, type Client as Sdk } from "../../../src/client/sdk/index.ts";
import { Space } from "../../../src/client/sdk/space.ts";
import { runCtl } from "../../../src/commands/quordctl/testkit.ts";
import { Query } from "../../../src/server/http-api/index.ts";
import { type Member, startMember } from "../../lib/processes.ts";
import { until } from "../../lib/until.ts";

let member: Member;
let sdk: Sdk;
let rpc: Client;
let calls = 0;

const signIn = (name?: string): Sdk =>
  connect({
    endpoints: [member.endpoint],
    timeoutMs: 60_000,
    ...(name && { user: { name, password: "secret" } }),
  });

before(async () => {
  member = await startMember("quord", { flags: ["--bcrypt-cost=4"] });
  sdk = signIn();
  ({ rpc } = Space.coreOf(sdk));
});

after(async () => {
  await sdk.close();
  await member.stop();
});

/** A request with a query or a body. It counts its calls. */
function ask(what: string | object = "", as = rpc): ApiRequest {
  const call: Client["call"] = (...args) => (calls++, as.call(...args));
  const [query, body] = typeof what === "string" ? [what, {}] : ["", what];
  const known = query.split("&").map((pair) => pair.split("=")[0]!);
  calls = 0;
  return { client: { call }, query: new Query(query, known), body, context: {} } as ApiRequest;
}

const offer = (each: Offer) => rpc.call(kv.txn, storeTxn(each, 0n));
const grant = async (ID = 0n) => (await rpc.call(lease.grant, { ID, TTL: 600 })).ID;
const textOf = (name: KeyName): string => ("key" in name ? name.key : name.keyBase64);
const lockOf = async (name: string) => (await showLock(ask(`name=${name}`))).lock;
const namesOf = async (query: string, as = rpc) =>
  (await listLocks(ask(query, as))).locks.map(({ name }) => textOf(name));

async function put(key: string | Uint8Array, value: string, id: bigint): Promise<number> {
  const pair = { key: Buffer.from(key), value: Buffer.from(value), lease: id };
  return (await rpc.call(kv.put, pair)).header!.revision;
}

/** Joins a queue as Go's clients do. */
async function enqueue(name: string, chosenId = 0n): Promise<bigint> {
  const id = await grant(chosenId);
  await put(`${name}/${id.toString(16)}`, "", id);
  return id;
}

/** Resolves with a time that is later than all changes so far, and earlier than all others. */
async function moment(): Promise<number> {
  const start = Date.now();
  await until(() => Date.now() > start + 2);
  return start + 1;
}

test("services come worst first, and a filter finds them by what their instances show", async () => {
  await offer({ service: "a-good", address: "h:1", tags: ["Canary"], metadata: { zone: "b" } });
  await offer({ service: "b-mixed", address: "h:1" });
  await offer({ service: "b-mixed", address: "h:2", health: "failing", reason: "refused" });
  await offer({ service: "c-down", address: "h:3", health: "failing" });
  await sdk.put("services/a-good/broken", "{");
  const list = async (query: string) =>
    (await listServices(ask(query))).services.items.map(({ name }) => name);
  assert.deepEqual(await list(""), ["c-down", "b-mixed", "a-good"]);
  assert.deepEqual(await list("q=canary+zone%3Db"), ["a-good"]);
  assert.deepEqual(await list("q=refused"), ["b-mixed"]);
  const { counts, broken } = await listServices(ask("q=nothing"));
  assert.deepEqual([counts, broken.count], [{ passing: 2, failing: 2, drained: 0, absent: 0 }, 1]);
  const { instances } = await showService(ask("name=b-mixed"));
  assert.deepEqual(
    instances.items.map(({ address }) => address),
    ["h:2", "h:1"],
  );
});

test("an instance fails since its record has moved, also if its owner has written it again", async () => {
  const named = { service: "since", address: "h:1" };
  await offer(named);
  const from = await moment();
  await offer({ ...named, health: "failing" });
  const to = await moment();
  await offer({ ...named, health: "failing", reason: "again" });
  const { sinceMs } = (await showService(ask("name=since"))).instances.items[0]!;
  assert.ok(sinceMs > from && sinceMs < to);
});

test("a drain leaves the keys that quordctl leaves, and so does its end", async () => {
  const stored = async (service: string) => {
    const { kvs } = await rpc.call(kv.range, {
      key: Buffer.from("services"),
      rangeEnd: Buffer.from("servicet"),
    });
    const lines = kvs.map(({ key, value }) => `${Buffer.from(key)} ${Buffer.from(value)}`);
    return lines
      .filter((line) => line.includes(service))
      .map((line) => line.replace(service, "").replace(/\d{4}-.*Z/, ""));
  };
  const ctl = (flag: string) =>
    runCtl([
      `--endpoints=${member.endpoint}`,
      "--command-timeout=1m",
      "service",
      "drain",
      "by-ctl",
      "h:1",
      flag,
    ]);
  const named = { service: "by-page", address: "h:1" };
  await Promise.all([offer(named), offer({ ...named, service: "by-ctl" })]);
  await Promise.all([ctl("--reason=disk"), drainInstance(ask({ ...named, reason: "disk" }))]);
  await drainInstance(ask(named));
  assert.equal((await stored("by-page")).length, 2);
  assert.deepEqual(await stored("by-page"), await stored("by-ctl"));
  await Promise.all([ctl("--undo"), undrainInstance(ask(named))]);
  assert.equal((await stored("by-page")).length, 1);
  assert.deepEqual(await stored("by-page"), await stored("by-ctl"));
  await assert.rejects(drainInstance(ask({ ...named, address: "h:9" })), { status: 404 });
  await assert.rejects(drainInstance(ask({ ...named, service: "a/b" })), { status: 400 });
});

test("a drained instance shows its failing check, and stays as absent when it has gone", async () => {
  const named = { service: "both", address: "h:1" };
  await offer({ ...named, health: "failing", reason: "status 503" });
  await drainInstance(ask({ ...named, reason: "repair" }));
  const shown = async () => {
    const { health, reason, failure } = (await showService(ask("name=both"))).instances.items[0]!;
    return [health, reason, failure];
  };
  assert.deepEqual(await shown(), ["drained", "repair", "status 503"]);
  await rpc.call(kv.txn, removeTxn(named));
  assert.deepEqual(await shown(), ["absent", "repair", undefined]);
});

test("a drained instance shows that it has registered again", async () => {
  const publish = () => put(Buffer.from("services/again/7001"), '{"Addr":"h:1"}', 0n);
  const shown = async () => {
    const { health, isRegisteredAgain } = (await showService(ask("name=again"))).instances
      .items[0]!;
    return [health, isRegisteredAgain];
  };
  await publish();
  await drainInstance(ask({ service: "again", address: "h:1" }));
  assert.deepEqual(await shown(), ["drained", false]);
  await publish();
  assert.deepEqual(await shown(), ["drained", true]);
});

test("a record whose key is not UTF-8 is back under that key after a drain", async () => {
  const key = Buffer.concat([Buffer.from("services/odd/"), Buffer.of(0xff)]);
  await put(key, '{"Addr":"h:1"}', 0n);
  for (const act of [drainInstance, undrainInstance])
    await act(ask({ service: "odd", address: "h:1" }));
  assert.equal((await rpc.call(kv.range, { key })).count, 1);
});

test("a lease is not revoked if it has other keys than those that were confirmed", async () => {
  const ID = await grant();
  const id = ID.toString(16);
  await put("seen", "", ID);
  const { keysDigest } = await showLease(ask(`id=${id}`));
  await put("unseen", "", ID);
  await assert.rejects(revokeLease(ask({ id, keysDigest })), { status: 409 });
  const fresh = { id, keysDigest: (await showLease(ask(`id=${id}`))).keysDigest };
  assert.deepEqual(await revokeLease(ask(fresh)), { deleted: 2 });
  await assert.rejects(revokeLease(ask(fresh)), { status: 404 });
  assert.equal((await showLease(ask(`id=${id}`))).leftSeconds, -1);
  await assert.rejects(showLease(ask("id=0x1")), { status: 400 });
});

test("a revoke whose answer was lost, and which the client repeats, is no failure", async () => {
  const ID = await grant();
  const id = ID.toString(16);
  await put("once", "", ID);
  const { keysDigest } = await showLease(ask(`id=${id}`));
  const call: Client["call"] = async (method, ...rest) => {
    if (method.path === lease.revoke.path) await rpc.call(method, ...rest);
    return await rpc.call(method, ...rest);
  };
  assert.deepEqual(await revokeLease(ask({ id, keysDigest }, { call } as Client)), { deleted: 1 });
});

test("a queue is in the order of arrival, and its holder holds since the one before it left", async () => {
  const ids = [
    await enqueue("q", 9n),
    await enqueue("q", -5n),
    await enqueue("q", 7n),
    await enqueue("q", 3n),
  ];
  const from = await moment();
  await rpc.call(lease.revoke, { ID: ids[0]! });
  const to = await moment();
  await rpc.call(lease.revoke, { ID: await enqueue("q") });
  const { holder, waiting, heldSinceMs } = (await lockOf("q"))!;
  assert.deepEqual(
    [holder, ...waiting].map((each) => each.lease?.id),
    ["-5", "7", "3"],
  );
  assert.ok(holder.createdMs < from && heldSinceMs > from && heldSinceMs < to);
  await sdk.compact(await put("other", "", 0n));
  assert.equal((await lockOf("q"))!.heldSinceMs, 0);
});

test("a stray key below the name is shown as what blocks the lock", async () => {
  await put("blocked/note", "", 0n);
  assert.equal(await lockOf("blocked"), undefined);
  await enqueue("blocked");
  const { holder, waiting } = (await lockOf("blocked"))!;
  assert.deepEqual([holder.isStray, holder.lease, waiting[0]!.isStray], [true, undefined, false]);
});

test("one leased key is a lock if it is named, and is held since its value has changed", async () => {
  const id = await grant();
  await put("/service/pg/leader", "pg-1", id);
  const from = await moment();
  await put("/service/pg/leader", "pg-2", id);
  const to = await moment();
  await put("/service/pg/leader", "pg-2", await grant());
  assert.deepEqual(await namesOf("prefix=/service/"), []);
  const { holder, heldSinceMs } = (await listLocks(ask("prefix=/service/pg/leader"))).locks[0]!;
  assert.deepEqual(holder.value, { key: "pg-2" });
  assert.ok(heldSinceMs > from && heldSinceMs < to);
});

test("a leased key does not hide the holder of the queue with its name", async () => {
  await put("twin", "other", await grant());
  const id = await enqueue("twin");
  assert.equal((await lockOf("twin"))!.holder.lease!.id, id.toString(16));
  assert.deepEqual((await lockOf("twin&layout=single"))!.holder.value, { key: "other" });
});

test("among few leases and among many, the pages of locks have each lock once, and nothing else", async () => {
  const names = Array.from({ length: 30 }, (_, at) => `many/${at + 10}`);
  await Promise.all([...names, ...names].map((name) => enqueue(name)));
  await put("many/commits/0123456789abcdef", "", await grant());
  const all = async () => {
    const { locks, next } = await listLocks(ask("prefix=many/"));
    return [
      ...locks.map(({ name }) => textOf(name)),
      ...(await namesOf(`prefix=many/&from=${textOf(next!)}`)),
    ];
  };
  assert.deepEqual(await all(), names);
  await Promise.all(Array.from({ length: 500 }, () => grant()));
  assert.deepEqual(await all(), names);
  assert.ok(calls < 50);
});

test("a page of leases costs one call for each of its rows, and one more", async () => {
  const first = await listLeases(ask());
  assert.deepEqual([first.items.length, calls], [50, 51]);
  const second = await listLeases(ask("offset=50"));
  assert.equal(new Set([...first.items, ...second.items].map(({ id }) => id)).size, 100);
  const last = await listLeases(ask("offset=99999"));
  assert.equal(last.offset + last.items.length, first.total);
});

test("a user with one prefix sees its locks, and of a foreign lease only the time", async () => {
  const foreign = (await enqueue("foreign")).toString(16);
  await sdk.roles.add("jobs");
  await sdk.roles.grant("jobs", "readwrite", { prefix: "jobs/nightly/" });
  for (const name of ["root", "jobs"]) {
    await sdk.users.add(name, "secret");
    await sdk.users.grantRole(name, name);
  }
  await sdk.auth.enable();
  await using user = signIn("jobs");
  const as = Space.coreOf(user).rpc;
  await user.lock("jobs/nightly", { ttl: 600 });
  assert.deepEqual(await namesOf("prefix=jobs/nightly/", as), ["jobs/nightly"]);
  assert.equal((await showLock(ask("name=jobs/nightly", as))).lock!.holder.author, "jobs");
  await assert.rejects(listLocks(ask("", as)), /permission denied/);
  const { grantedSeconds, keys } = await showLease(ask(`id=${foreign}`, as));
  assert.deepEqual([grantedSeconds, keys], [600, undefined]);
  await assert.rejects(revokeLease(ask({ id: foreign, keysDigest: "" }, as)), { status: 403 });
});
