import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { drain, undrain } from "./index.ts";
import { useVirtualTime } from "../../common/timers/testkit.ts";
import { until } from "../../../test/lib/until.ts";
import { offers, shown, Fixture, startFixture } from "../../../test/lib/clients/fixture.ts";

const A = { service: "api", address: "a:1" };
const B = { service: "api", address: "b:1" };
const FAILING = { health: "failing", reason: "refused" } as const;

describe("a registrar", () => {
  test("stores many instances on one lease, and the next takes them over", async (t) => {
    const { server, fixture } = await startFixture(t);
    const first = fixture.owner(offers(200), 60);
    await first.flush();
    assert.equal(first.isRegistered, true);
    await first.close({ withdraw: false });
    assert.equal(first.isRegistered, false);
    const second = fixture.owner(offers(199), 600);
    await second.flush();
    await server.clock.advance(61_000);
    const entries = await fixture.client.range({ prefix: "services" }).toArray();
    assert.equal(entries.length, 199);
    assert.equal(new Set(entries.map(({ lease }) => lease)).size, 1);
    // A key that was deleted on the way would be at its first version.
    assert.ok(entries.every(({ version }) => version === 2));
    await second.close({ withdraw: true });
    assert.deepEqual(await fixture.keys(), []);
  });

  test("writes a new reason once, and nothing after an outage", async (t) => {
    useVirtualTime(t);
    const { server, fixture } = await startFixture(t);
    const owner = fixture.owner([A, { ...B, ...FAILING }]);
    await owner.flush();
    const before = (await fixture.revision()) + 1;
    owner.set({ ...B, ...FAILING, reason: "timed out" });
    await until(async () => (await fixture.revision()) === before);
    assert.match((await fixture.client.get("services-down/api/b:1"))!.text, /timed out/);
    owner.set({ ...B, ...FAILING, reason: "timed out" });
    await server.kill();
    await server.clock.advance(300_000);
    await server.restart();
    owner.set({ ...A, address: "c:1" });
    await owner.flush();
    assert.equal(await fixture.revision(), before + 1);
  });

  test("comes back after its lease was lost, or a key deleted", async (t) => {
    useVirtualTime(t);
    const { server, fixture } = await startFixture(t);
    await fixture.owner([A], 3).flush();
    const { lease } = (await fixture.client.get("services/api/a:1"))!;
    await server.clock.advance(4_000);
    await until(
      async () => ((await fixture.client.get("services/api/a:1"))?.lease ?? lease) !== lease,
    );
    await fixture.client.delete("services/api/a:1");
    await until(() => fixture.client.get("services/api/a:1"));
  });

  test("stands by for a later owner, and steps in when that one leaves", async (t) => {
    useVirtualTime(t);
    const { fixture } = await startFixture(t);
    await fixture.owner([A]).flush();
    const later = fixture.owner([{ ...A, tags: ["later"] }]);
    await later.flush();
    const before = await fixture.revision();
    await until(() => fixture.errors.length > 0);
    const standsBy = /^api at a:1: another owner [^,]*, so this one stands by$/;
    assert.match(fixture.errors.join(), standsBy);
    assert.equal(await fixture.revision(), before);
    await later.close({ withdraw: true });
    await until(() => fixture.client.get("services/api/a:1"));
  });

  test("does not take an instance back from a later owner for a new reason", async (t) => {
    const { fixture } = await startFixture(t);
    const earlier = fixture.owner([{ ...A, ...FAILING }]);
    await earlier.flush();
    await fixture.owner([A]).flush();
    earlier.set({ ...A, ...FAILING, reason: "timed out" });
    await until(() => fixture.refusals.length > 0);
    assert.deepEqual(await fixture.keys(), ["services/api/a:1"]);
  });

  test("does not remove what a later owner has taken over", async (t) => {
    const { fixture } = await startFixture(t);
    const earlier = fixture.owner([A]);
    await earlier.flush();
    await fixture.owner([A]).flush();
    earlier.remove("api", "a:1");
    await earlier.flush();
    await earlier.close({ withdraw: true });
    assert.deepEqual(await fixture.keys(), ["services/api/a:1"]);
  });

  test("withdraws a failing instance from a full database, and explains later", async (t) => {
    useVirtualTime(t);
    const { server, fixture } = await startFixture(t);
    const [owner, catalog] = [fixture.owner([A, B]), await fixture.catalog()];
    await owner.flush();
    await server.fillDatabase();
    owner.set({ ...B, ...FAILING });
    await assert.rejects(owner.flush(), /space exceeded/);
    await until(() => shown(catalog, "api") === "a:1 passing");
    await server.freeDatabase();
    await until(() => shown(catalog, "api") === "a:1 passing, b:1 failing: refused");
    assert.deepEqual(fixture.errors, ["etcdserver: mvcc: database space exceeded"]);
  });

  test("that starts on a full database keeps its predecessor's lease alive", async (t) => {
    const { server, fixture } = await startFixture(t);
    const first = fixture.owner([A, B], 600);
    await first.flush();
    await first.close({ withdraw: false });
    await server.fillDatabase();
    await server.clock.advance(400_000);
    await assert.rejects(fixture.owner([A, { ...B, ...FAILING }]).flush(), /space exceeded/);
    await server.clock.advance(400_000);
    assert.deepEqual(await fixture.keys(), ["services/api/a:1"]);
  });

  test("stores the permitted instances, also under a lower limit of operations", async (t) => {
    const readWrite = ["services/api/", "services-down/api/", "services-drained/api/"];
    const users = { owner: { password: "secret", readWrite } };
    const user = { name: "owner", password: "secret" };
    const flags = ["--max-txn-ops=16", "--bcrypt-cost=4"];
    const { fixture } = await startFixture(t, { users, flags }, { user });
    const owner = fixture.owner([{ service: "web", address: "w:1" }, ...offers(50)]);
    await assert.rejects(owner.flush(), /permission denied/);
    const stored = () => fixture.client.range({ prefix: "services/api/" }).toArray();
    await until(async () => (await stored()).length === 50);
    assert.deepEqual(fixture.refusals, ["web at w:1: etcdserver: permission denied"]);
    owner.remove("web", "w:1");
    await owner.flush();
  });

  test("removes an instance when the cluster no longer refuses that", async (t) => {
    const users = { root: "secret", owner: { password: "secret", readWrite: ["services"] } };
    const as = (name: string) => ({ user: { name, password: "secret" } });
    const { server, fixture } = await startFixture(t, { users }, as("owner"));
    const root = new Fixture({ endpoints: server.endpoints, ...as("root") });
    t.after(() => root.close());
    const owner = fixture.owner([A, B]);
    await owner.flush();
    await root.client.users.revokeRole("owner", "owner");
    useVirtualTime(t);
    owner.remove("api", "a:1");
    await assert.rejects(owner.flush(), /permission denied/);
    await root.client.users.grantRole("owner", "owner");
    await until(async () => (await root.keys()).join() === "services/api/b:1");
  });
});

describe("a drain", { concurrency: true }, () => {
  const ORDER = { ...A, reason: "new disk", since: "" };

  test("holds across checks and restarts, and ends in the owner's verdict", async (t) => {
    const { server, fixture } = await startFixture(t);
    const [first, catalog] = [fixture.owner([A]), await fixture.catalog()];
    await first.flush();
    await drain(fixture.rpc, ORDER, {});
    for (const offer of [{ ...A, ...FAILING }, A]) {
      first.set(offer);
      await first.flush();
      assert.deepEqual(await fixture.keys(), ["services-down/api/a:1", "services-drained/api/a:1"]);
    }
    await first.close({ withdraw: true });
    await until(() => shown(catalog, "api") === "");
    assert.deepEqual(await fixture.keys(), ["services-drained/api/a:1"]);

    const elsewhere = new Fixture({ endpoints: server.endpoints });
    t.after(() => elsewhere.close());
    const second = elsewhere.owner([{ ...A, ...FAILING }]);
    await until(() => shown(catalog, "api") === "a:1 drained: new disk");
    await undrain(fixture.rpc, A, {});
    await until(() => shown(catalog, "api") === "a:1 failing: refused");
    await second.close({ withdraw: true });
    assert.deepEqual(await fixture.keys(), []);
  });

  test("moves a record of Go's under any key, and leaves it on its lease", async (t) => {
    const { fixture } = await startFixture(t);
    const lease = await fixture.client.lease({ ttl: 60 });
    await fixture.client.put("services/api/7587", '{"Op":0,"Addr":"a:1"}', { lease });
    await drain(fixture.rpc, ORDER, {});
    assert.deepEqual(await fixture.keys(), ["services-down/api/7587", "services-drained/api/a:1"]);
    await undrain(fixture.rpc, A, {});
    assert.deepEqual(await fixture.keys(), ["services/api/7587"]);
    assert.equal((await fixture.client.get("services/api/7587"))!.lease, lease.id);
  });
});
