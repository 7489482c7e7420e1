import assert from "node:assert/strict";
import { serverTest } from "../../../test/reliability/sim/scripted/cluster.ts";

serverTest(
  "an idle member has one timer for each tick of raft, and no other",
  async ({ leader, sleep }, t) => {
    let fired = 0;
    t.mock.method(leader.time, "sleep", (ms: number) => sleep(ms).then(() => void fired++));
    // The restart makes the timers of the start count, too.
    await leader.stop();
    await sleep(60_000);
    await leader.start();
    await sleep(150);
    fired = 0;
    await sleep(10_000);
    // Two timers remain from the start: the limits for a hang and for the first comparison.
    assert.equal(fired, 100 + 2);
  },
);
