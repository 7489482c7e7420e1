import assert from "node:assert/strict";
import { testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import { textToBytes } from "../../../common/base/index.ts";
import { RPC } from "../../../wire/proto/index.ts";

testWith({ flags: ["--watch-progress-notify-interval=100ms"] })(
  "an idle watch gets its notices at the shortest interval that the flag allows",
  async ({ leader, sleep }) => {
    const createRequest = { key: textToBytes("a"), progressNotify: true };
    const call = leader.open(RPC.Watch.Watch, { createRequest });
    await sleep(1_210);
    const notices = call.sent.length - 1;
    assert.ok(notices >= 10 && notices <= 12, `${notices} notices`);
  },
);
