import assert from "node:assert/strict";
import { mock } from "node:test";
import { bytesToText, textToBytes as bytes } from "../../../common/base/index.ts";
import { CODE, fail, RPC } from "../../../wire/proto/index.ts";
import type { Method } from "../../../../test/reliability/sim/scripted/call.ts";
import { ROOT, serverTest } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";
import { LocalClient, refused } from "../concurrency/local-client.ts";

const { Lock, Unlock } = RPC.Lock;
const name = bytes("l");

async function grant(server: Server, ...ids: bigint[]): Promise<void> {
  for (const ID of ids) await server.call(RPC.Lease.LeaseGrant, { ID, TTL: 60 });
}

serverTest(
  "a lock goes to one caller at a time, in the order of arrival",
  async ({ leader, sleep }) => {
    await grant(leader, 12n, 11n, 10n, 9n);
    await leader.put("lx");
    const calls = [12n, 11n, 10n, 9n].map((lease) => leader.open(Lock, { name, lease }));
    const outcomes = () => sleep(10).then(() => calls.map(({ outcome }) => outcome).join(" "));
    assert.equal(await outcomes(), "ok open open open");
    const { key } = await leader.call(Lock, { name, lease: 12n });
    assert.equal(bytesToText(key), "l/c");
    await leader.put("l/c", "a new value", 12n);
    calls[1]!.cancel();
    assert.equal(await outcomes(), "ok contextCanceled open open");
    await leader.call(Unlock, { key });
    assert.equal(await outcomes(), "ok contextCanceled ok open");
    await leader.call(RPC.Lease.LeaseRevoke, { ID: 10n });
    assert.equal(await outcomes(), "ok contextCanceled ok ok");
    assert.deepEqual([await leader.list("l/"), [...leader.api.hub.watchers()]], [["l/9="], []]);
  },
);

serverTest("a caller whose lease has ended does not get the lock", async ({ leader, sleep }) => {
  await grant(leader, 1n, 2n);
  const { key } = await leader.call(Lock, { name });
  const calls = [1n, 2n].map((lease) => leader.outcome(Lock, { name, lease }));
  await sleep(10);
  await leader.call(RPC.Lease.LeaseRevoke, { ID: 1n });
  await leader.call(Unlock, { key });
  assert.deepEqual(await Promise.all(calls), ["mutex: session is expired", "ok"]);
  assert.deepEqual(await leader.open(Lock, { name, lease: 1n }).over, {
    ...fail("leaseNotFound"),
    code: CODE.unknown,
  });
});

serverTest(
  "only a user gets a lease for a lock, and it lasts a minute",
  async ({ leader, enableAuth }) => {
    await enableAuth();
    assert.equal(await leader.outcome(Lock, { name }), "userEmpty");
    await leader.call(Lock, { name }, ROOT);
    const { leases } = await leader.call(RPC.Lease.LeaseLeases, {}, ROOT);
    assert.equal(leases.length, 1);
    assert.equal((await leader.call(RPC.Lease.LeaseTimeToLive, leases[0]!, ROOT)).grantedTTL, 60);
  },
);

for (const method of [Lock, RPC.Election.Campaign] as Method<object, object>[]) {
  serverTest(
    `${method.path} keeps the place of a key that was rewritten`,
    async ({ leader, sleep }) => {
      await grant(leader, 1n, 2n);
      await leader.call(method, { name, lease: 1n });
      const second = leader.open(method, { name, lease: 2n });
      await sleep(10);
      await leader.put("l/1", "a new value", 1n);
      const again = [1n, 2n].map((lease) => leader.open(method, { name, lease }));
      await sleep(10);
      assert.deepEqual(
        [...again, second].map(({ outcome }) => outcome),
        ["ok", "open", "open"],
      );
    },
  );

  serverTest(
    `${method.path} notices a release just before its watch`,
    async ({ leader, sleep }) => {
      const { key } = await leader.call(Lock, { name });
      const late = mock.method(
        LocalClient.prototype,
        "watch",
        async function (
          this: LocalClient,
          ...args: Parameters<LocalClient["watch"]>
        ): Promise<unknown> {
          late.mock.restore();
          await leader.call(Unlock, { key });
          return this.watch(...args);
        },
      );
      const waiting = leader.open(method, { name });
      await sleep(50);
      assert.equal(waiting.outcome, "ok");
    },
  );

  serverTest(
    `${method.path} leaves no lease when its key is refused`,
    async ({ leader, setPolicy, sleep }) => {
      await setPolicy("p", { prefix: "full/", maxKeys: 0 });
      assert.match((await leader.open(method, { name: bytes("full") }).over).message, /maxKeys/);
      await sleep(50);
      assert.deepEqual((await leader.call(RPC.Lease.LeaseLeases, {})).leases, []);
    },
  );

  serverTest(`${method.path} leaves no key when its wait is refused`, async ({ leader }) => {
    await leader.call(RPC.Lease.LeaseGrant, { ID: 1n, TTL: 60 });
    await leader.call(method, { name: bytes("q") });
    const watch = mock.method(LocalClient.prototype, "watch", () =>
      Promise.reject(refused("full")),
    );
    const { message } = await leader.open(method, { name: bytes("q"), lease: 1n }).over;
    watch.mock.restore();
    assert.deepEqual([message, (await leader.list("q/")).length], ["full", 1]);
  });

  serverTest(
    `${method.path} leaves no key of a caller that has left without a lease`,
    async ({ leader, sleep }) => {
      leader.diskMs = () => 2;
      for (let ms = 0; ms < 10; ms++) {
        const call = leader.open(method, { name: bytes(`${ms}`) });
        await sleep(ms);
        call.cancel();
        await sleep(50);
        assert.equal((await leader.list(`${ms}/`)).length, call.answers.length);
      }
    },
  );
}

serverTest("a stop ends the calls that wait", async ({ leader, sleep }) => {
  await leader.call(Lock, { name });
  const waiting = leader.open(Lock, { name });
  await sleep(10);
  await leader.stop();
  assert.equal(waiting.outcome, "stopped");
});
