import assert from "node:assert/strict";
import { test } from "node:test";
import { newLanes } from "./lanes.ts";

test("one user or address cannot take all places of a lane", () => {
  for (const [lane, places] of Object.entries(newLanes())) {
    const entered = new Set<string>();
    const ask = (user: string): boolean =>
      places.ask({
        user,
        isWaitingForClient: () => false,
        enter: () => void entered.add(user),
        disconnect: () => {},
      });
    while (ask("greedy"));
    ask("other");
    assert.deepEqual([...entered], ["greedy", "other"], lane);
  }
});
