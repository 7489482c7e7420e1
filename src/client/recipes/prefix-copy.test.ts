import assert from "node:assert/strict";
import { test } from "node:test";
import { startFixture } from "../../../test/lib/clients/fixture.ts";
import { until } from "../../../test/lib/until.ts";
import { sleep } from "../../common/timers/index.ts";
import { useVirtualTime } from "../../common/timers/testkit.ts";
import { CODE } from "../../wire/proto/index.ts";
import { StatusError } from "../core/index.ts";
import { fakeClient } from "../core/testkit.ts";
import { PrefixCopy } from "./prefix-copy.ts";

test("a refusal that repeats is one change", async (t) => {
  const thirdRead = Promise.withResolvers<void>();
  let [reads, changes] = [0, 0];
  const client = fakeClient({
    unary: () => {
      if (++reads === 3) thirdRead.resolve();
      throw new StatusError(CODE.permissionDenied, "permission denied");
    },
  });
  t.after(() => client.close());
  const copy = new PrefixCopy(client, [{ prefix: "a/" }], t.signal, () => changes++);
  await thirdRead.promise;
  assert.match(copy.failureOf({ prefix: "a/" })!.message, /permission denied/);
  assert.equal(changes, 1);
});

test("many keys are read a few times at a start, and not once for each of them", async (t) => {
  useVirtualTime(t);
  const { rpc } = (await startFixture(t)).fixture;
  const keys = Array.from({ length: 30 }, (_, i) => ({ prefix: `k${i}`, isExact: true }));
  const calls = t.mock.method(rpc, "call").mock;
  const copy = new PrefixCopy(rpc, keys, t.signal, () => {});
  await until(() => !copy.isStale(keys[0]!));
  await sleep(3000);
  assert.ok(calls.callCount() <= 5 * keys.length, `${calls.callCount()} calls`);
});

for (const changed of ["a/x", "b/x"]) {
  test(`if b/ is no longer permitted and ${changed} changes, the revisions of a/ stay valid`, async (t) => {
    useVirtualTime(t);
    const users = { root: "pw", app: { password: "pw", read: ["a/", "b/"] } };
    const { fixture } = await startFixture(t, { users });
    const [root, all] = [fixture.as("root"), [{ prefix: "a/" }, { prefix: "b/" }]];
    await root.client.put("a/x", "0");
    const copy = new PrefixCopy(fixture.as("app").rpc, all, t.signal, () => {});
    await until(() => !copy.isStale(all[0]!));
    await sleep(500);
    assert.equal((await root.ctl("role revoke-permission app b/ --prefix")).status, 0);
    await root.client.put(changed, "1");
    await until(() => copy.failureOf(all[1]!));
    await sleep(1000);
    assert.deepEqual([copy.under(all[0]!).length, copy.sameHistory.aborted], [1, false]);
    assert.equal((await root.ctl("role grant-permission app read b/ --prefix")).status, 0);
    await until(() => copy.failureOf(all[1]!) === undefined);
    const values = all.flatMap((one) => copy.under(one));
    assert.equal(values.find(({ name }) => name === changed)?.value, "1");
  });
}

test("if no prefix is permitted any longer, no stream vouches for the revisions", async (t) => {
  useVirtualTime(t);
  const users = { root: "pw", app: { password: "pw", read: ["a/", "b/"] } };
  const { fixture } = await startFixture(t, { users });
  const [root, all] = [fixture.as("root"), [{ prefix: "a/" }, { prefix: "b/" }]];
  const copy = new PrefixCopy(fixture.as("app").rpc, all, t.signal, () => {});
  await until(() => !copy.isStale(all[0]!));
  await sleep(500);
  const { sameHistory } = copy;
  for (const { prefix } of all)
    assert.equal((await root.ctl(`role revoke-permission app ${prefix} --prefix`)).status, 0);
  await root.client.put("a/x", "1");
  await until(() => all.every((one) => copy.failureOf(one)));
  await sleep(1000);
  assert.ok(sameHistory.aborted);
});
