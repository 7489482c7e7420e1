/** Several workers of one program register the same address. All times here are virtual. */
import assert from "node:assert/strict";
import { describe, test, type TestContext } from "node:test";
import { sleep } from "../../../common/timers/index.ts";
import { useVirtualTime } from "../../../common/timers/testkit.ts";
import { connect, register, type RegisterOptions } from "../index.ts";
import { Space } from "../space.ts";
import { startFixture } from "../../../../test/lib/clients/fixture.ts";
import { until } from "../../../../test/lib/until.ts";

async function startWorkers(t: TestContext, { directory }: { directory: boolean }) {
  useVirtualTime(t);
  const { server, fixture } = await startFixture(t);
  const stored = () => fixture.client.get(`${directory ? "services/" : ""}web/a:1`);
  const start = async (options?: RegisterOptions) => {
    const client = connect({ endpoints: server.endpoints });
    t.after(client.close);
    await register(client, "web", "a:1", { directory, ttl: 60, onError() {}, ...options });
    return client;
  };
  const assertBackSoon = async () => {
    await sleep(900);
    assert.ok(await stored(), "the address is not back");
  };
  return { server, fixture, stored, start, assertBackSoon };
}

for (const directory of [true, false]) {
  describe(`workers ${directory ? "in" : "outside"} the directory`, () => {
    for (const order of ["02", "20", "21"]) {
      test(`keep their address when they stop in the order ${order}`, async (t) => {
        const { start, assertBackSoon } = await startWorkers(t, { directory });
        const workers = [await start(), await start(), await start()];
        await sleep(500);
        for (const index of order) {
          await workers[Number(index)]!.close();
          await assertBackSoon();
        }
      });
    }

    test("keep it when the lease of a killed one ends", async (t) => {
      const { fixture, stored, start, assertBackSoon } = await startWorkers(t, { directory });
      await start();
      await sleep(500);
      Space.coreOf(await start({ ttl: 2 })).rpc.close();
      const { lease } = (await stored())!;
      await until(async () => (await fixture.client.timeToLive(lease!)) === undefined);
      await assertBackSoon();
    });

    test("keep it when a failing one stops", async (t) => {
      const { start, assertBackSoon } = await startWorkers(t, { directory });
      await start();
      const failing = await start({ check: () => false });
      await sleep(500);
      await failing.close();
      await assertBackSoon();
    });

    test("do not wait for a slow check to bring it back", async (t) => {
      const { start, assertBackSoon } = await startWorkers(t, { directory });
      await start({ check: () => sleep(2_000).then(() => true) });
      await sleep(500);
      await (await start()).close();
      await assertBackSoon();
    });

    test("write once each, also if they start together and reconnect", async (t) => {
      const { server, stored, start } = await startWorkers(t, { directory });
      await Promise.all([1, 2, 3, 4].map((metadata) => start({ metadata })));
      await sleep(1_000);
      await server.restart();
      await sleep(6_000);
      assert.equal((await stored())!.version, 4);
    });
  });
}

test("failing workers leave a freed address to the healthy one", async (t) => {
  const { start, assertBackSoon } = await startWorkers(t, { directory: true });
  for (const verdict of [true, false, false]) {
    await start({ check: () => verdict });
    await sleep(500);
  }
  const holder = await start();
  await sleep(500);
  await holder.close();
  await assertBackSoon();
  await sleep(6_000);
  await assertBackSoon();
});

test("a deleted key is not written again if the check has begun to fail", async (t) => {
  const { fixture, start } = await startWorkers(t, { directory: false });
  let isHealthy = true;
  await start({ check: () => isHealthy });
  await sleep(500);
  isHealthy = false;
  const { revision } = await fixture.client.delete("web/a:1");
  await sleep(900);
  assert.equal((await fixture.client.put("next", "")).revision, revision + 1);
});
