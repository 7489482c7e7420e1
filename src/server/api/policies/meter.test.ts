import assert from "node:assert/strict";
import { textToBytes as bytes } from "../../../common/base/index.ts";
import { prefixRange, RPC } from "../../../wire/proto/index.ts";
import { testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import { Meter } from "./meter.ts";

testWith({ hasShortSlices: true })(
  "writes during a count are counted once",
  async ({ leader, setPolicy }) => {
    await Promise.all(Array.from({ length: 100 }, (_, i) => leader.put(`a/${i}`)));
    await setPolicy("p", { prefix: "a/", maxKeys: 1000 });
    const { meter } = leader.api.policies.list()[0]!.enforced!;
    const count = meter.count();
    assert.deepEqual([count.next().done, meter.isStale], [false, true]);
    for (const key of ["a/", "a/50", "a/z"]) await leader.put(key, "value");
    await leader.call(RPC.KV.DeleteRange, { key: bytes("a/99") });
    await leader.member.slicer.run(count);
    const anew = new Meter(leader.member.state.store, prefixRange(bytes("a/")));
    await leader.member.slicer.run(anew.count());
    assert.deepEqual([meter.used, meter.used!.keys, meter.isStale], [anew.used, 101, false]);
  },
);
