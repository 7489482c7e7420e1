import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { Catalog } from "./index.ts";
import { sleep } from "../../common/timers/index.ts";
import { useVirtualTime } from "../../common/timers/testkit.ts";
import { freshDir } from "../../../test/lib/processes.ts";
import { until } from "../../../test/lib/until.ts";
import { offers, shown, startFixture } from "../../../test/lib/clients/fixture.ts";

const A = { service: "api", address: "a:1" };

describe("a catalog", () => {
  test("sees a move whole, and replaces only the arrays that change", async (t) => {
    const { fixture } = await startFixture(t);
    const owner = fixture.owner([A, { service: "web", address: "w:1" }]);
    await owner.flush();
    const catalog = await fixture.catalog();
    const [web, seen] = [catalog.instances("web"), [] as string[]];
    catalog.subscribe((services) => seen.push(`${[...services]}: ${shown(catalog, "api")}`));
    owner.set({ ...A, health: "failing", reason: "refused" });
    await until(() => seen.length === 1);
    assert.deepEqual(catalog.healthy("api"), []);
    owner.set(A);
    await until(() => seen.length === 2);
    owner.remove("api", "a:1");
    await until(() => seen.length === 3);
    assert.deepEqual(seen, ["api: a:1 failing: refused", "api: a:1 passing", "api: "]);
    assert.equal(catalog.instances("web"), web);
    assert.deepEqual([...catalog.names()], ["web"]);
  });

  test("reports a broken record once, and keeps its last good state", async (t) => {
    useVirtualTime(t);
    const { server, fixture } = await startFixture(t);
    await fixture.client.put("services/api/a:1", '{"Addr":"a:1"}');
    const catalog = await fixture.catalog();
    await fixture.client.put("services/api/a:1", '{"Addr":"a:1; rm -rf"}');
    await fixture.client.put("services/Api\n/b:1", '{"Addr":"b:1"}');
    await fixture.client.put("services/api/c:1", '{"Addr":"c:1","Version":2}');
    await fixture.client.put("services.json", "no business of the directory");
    await until(() => fixture.errors.length === 3);
    await server.kill();
    await until(() => catalog.isStale);
    await server.restart();
    await until(() => !catalog.isStale);
    const broken = fixture.errors.filter((message) => message.includes("is ignored"));
    assert.deepEqual(
      broken.map((message) => message.split(" ")[2]),
      ['"services/api/a:1"', '"services/Api\\n/b:1"', '"services/api/c:1"'],
    );
    assert.equal(shown(catalog, "api"), "a:1 passing");
  });

  test("reads many pages, and follows a restore from a backup", async (t) => {
    useVirtualTime(t);
    const { server, fixture } = await startFixture(t);
    const owner = fixture.owner(offers(600));
    await owner.flush();
    await owner.close({ withdraw: false });
    const backup = await server.snapshot();
    await fixture.client.put("services/late/a:1", '{"Addr":"a:1"}');
    const catalog = await fixture.catalog();
    const api = catalog.healthy("api");
    assert.deepEqual([api.length, shown(catalog, "late")], [600, "a:1 passing"]);
    await server.restore(backup, { catchUp: true });
    await until(() => shown(catalog, "late") === "");
    assert.equal(catalog.healthy("api"), api);
  });

  test("waits for the owners when an outage has cost them their leases", async (t) => {
    useVirtualTime(t);
    const { server, fixture } = await startFixture(t);
    const empty = await server.snapshot();
    await fixture.owner([A]).flush();
    const [catalog, seen] = [await fixture.catalog(), new Set<string>()];
    catalog.subscribe(() => seen.add(shown(catalog, "api")));
    await server.kill();
    await until(() => Date.now() - (catalog.staleSince ?? Infinity) > 3_000);
    await server.restore(empty);
    await until(async () => !catalog.isStale && (await fixture.keys()).length === 1);
    const revision = await fixture.revision();
    await until(() => catalog.revision >= revision);
    assert.deepEqual([...seen], ["a:1 passing"]);
  });

  test("shows verdicts and newcomers while it waits, and then drops the missing", async (t) => {
    useVirtualTime(t);
    const { server, fixture } = await startFixture(t);
    await fixture.client.put("services-down/api/ill:1", '{"Addr":"ill:1","Health":"failing"}');
    await fixture.client.put("services/api/new:1", '{"Addr":"new:1"}');
    const later = await server.snapshot();
    await fixture.client.delete({ prefix: "services" });
    for (const address of ["gone:1", "ill:1"])
      await fixture.client.put(`services/api/${address}`, `{"Addr":"${address}"}`);
    const [catalog, seen] = [await fixture.catalog(), new Set<string>()];
    catalog.subscribe(() => seen.add(shown(catalog, "api")));
    await server.kill();
    await until(() => Date.now() - (catalog.staleSince ?? Infinity) > 3_000);
    await server.restore(later);
    await until(() => !shown(catalog, "api").includes("gone"));
    assert.deepEqual(
      [...seen],
      [
        "gone:1 passing, ill:1 passing",
        "gone:1 passing, ill:1 failing, new:1 passing",
        "ill:1 failing, new:1 passing",
      ],
    );
  });

  test("waits only once for the missing, also on a slow cluster", async (t) => {
    useVirtualTime(t);
    const { server, fixture } = await startFixture(t);
    const empty = await server.snapshot();
    await fixture.client.put("services/api/gone:1", '{"Addr":"gone:1"}');
    const catalog = await fixture.catalog();
    await server.kill();
    await until(() => Date.now() - (catalog.staleSince ?? Infinity) > 3_000);
    await server.restore(empty);
    await until(() => !catalog.isStale);
    const call = fixture.rpc.call.bind(fixture.rpc);
    t.mock.method(fixture.rpc, "call", async (...args: Parameters<typeof call>) => {
      await sleep(2_600);
      return call(...args);
    });
    await until(() => catalog.isStale || shown(catalog, "api") === "");
    await until(() => !catalog.isStale);
    assert.equal(shown(catalog, "api"), "");
  });

  test("starts from its file while the cluster is away, and refuses a damaged one", async (t) => {
    const { server, fixture } = await startFixture(t);
    const file = join(freshDir(), "new", "services");
    const first = await fixture.catalog(file);
    const owner = fixture.owner([{ ...A, tags: ["v2"], metadata: { note: "a b\nc" } }]);
    owner.set({ ...A, address: "b:1", health: "failing", reason: "500" });
    await until(() => first.instances("api").length === 2);
    await first.close();
    const killedAt = Date.now();
    await server.kill();
    const second = await fixture.catalog(file);
    assert.deepEqual(second.instances("api"), first.instances("api"));
    assert.deepEqual([second.isStale, second.revision], [true, first.revision]);
    assert.ok(second.staleSince! <= killedAt, "the age counts from the save");
    assert.deepEqual(readdirSync(join(file, "..")), ["services"]);
    await server.restart();
    owner.remove("api", "a:1");
    await until(() => shown(second, "api") === "b:1 failing: 500");

    const whole = readFileSync(file, "utf8");
    const damages = {
      "it is incomplete": whole.slice(0, -1),
      "it has the version 2, not 1": whole.replace('"version":1', '"version":2'),
      "it is not a cache of services": "",
    };
    for (const [problem, text] of Object.entries(damages)) {
      const [cacheFile, errors] = [join(freshDir(), "services"), [] as string[]];
      writeFileSync(cacheFile, text);
      const catalog = new Catalog(fixture.rpc, {
        cacheFile,
        onError: (e) => errors.push(e.message),
      });
      await until(() => !catalog.isStale);
      await catalog.close();
      assert.deepEqual(errors, [`cannot read the cache of services ${cacheFile}: ${problem}`]);
    }
  });
});
