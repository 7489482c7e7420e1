import assert from "node:assert/strict";
import { mock } from "node:test";
import { textToBytes as bytes } from "../../../common/base/index.ts";
import { RPC } from "../../../wire/proto/index.ts";
import { OWNER, serverTest } from "../../../../test/reliability/sim/scripted/cluster.ts";
import { Authorizer } from "../access/authorizer.ts";

serverTest(
  "a token may expire at any step of a write under a policy",
  async ({ leader, setPolicy, enableAuth }) => {
    await setPolicy("p", { prefix: "own/", maxDelete: 1 });
    await enableAuth();
    const remove = () => leader.outcome(RPC.KV.DeleteRange, { key: bytes("own/a") }, OWNER);
    await remove();
    const { mock: identify } = mock.method(Authorizer.prototype, "identify");
    try {
      assert.equal(await remove(), "ok");
      const steps = identify.callCount();
      assert.ok(steps > 1);
      for (let expiry = 0; expiry < steps; expiry++) {
        const { mock: expiring } = mock.method(Authorizer.prototype, "identify");
        for (let step = expiry; step < steps; step++)
          expiring.mockImplementationOnce(() => undefined, step);
        assert.equal(await remove(), "invalidAuthToken");
        expiring.restore();
      }
    } finally {
      identify.restore();
    }
  },
);
