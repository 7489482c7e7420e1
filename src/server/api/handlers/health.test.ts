import assert from "node:assert/strict";
import { api, fail, RPC } from "../../../wire/proto/index.ts";
import { serverTest } from "../../../../test/reliability/sim/scripted/cluster.ts";

const { Check, List, Watch } = RPC.Health;
const { SERVING, NOT_SERVING, SERVICE_UNKNOWN } = api.SERVING_STATUS;

serverTest("a member serves unless it has stopped or its disk is stalled", async ({ leader }) => {
  const { health } = leader.api;
  const watch = leader.open(Watch, {});
  for (const [change, status] of [
    [() => health.stopServing("test"), NOT_SERVING],
    [() => health.followDisk(fail("diskStalled")), NOT_SERVING],
    [() => health.followDisk(undefined), NOT_SERVING],
    [() => health.followDisk(fail("diskStalled")), NOT_SERVING],
    [() => health.startServing(), NOT_SERVING],
    [() => health.followDisk(undefined), SERVING],
    [() => health.followDisk(undefined), SERVING],
  ] as const) {
    change();
    assert.deepEqual(
      [await leader.call(Check, {}), watch.answers.at(-1)],
      [{ status }, { status }],
    );
    assert.deepEqual((await leader.call(List, {})).statuses, [{ key: "", value: { status } }]);
  }
  assert.equal(watch.answers.length, 7);
});

serverTest("only the empty name is a service", async ({ leader }) => {
  assert.equal(await leader.outcome(Check, { service: "kv" }), "unknown service");
  assert.deepEqual(leader.open(Watch, { service: "kv" }).answers, [{ status: SERVICE_UNKNOWN }]);
});
