import assert from "node:assert/strict";
import { test } from "node:test";
import { textToBytes } from "../../../common/base/index.ts";
import { fakeClient } from "../../../client/core/testkit.ts";
import { WatchGroups } from "./watch-groups.ts";
import type { Watcher } from "./watcher.ts";

test("the token with the most ranges leaves a reserve to the others", (t) => {
  const groups = new WatchGroups(fakeClient({ stream: () => {} }), 20);
  const joined: Watcher[] = [];
  const leaveAll = (): void => {
    for (const watcher of joined.splice(0)) groups.leave(watcher);
  };
  t.after(leaveAll);
  t.after(() => groups.close());
  /** Tries to watch the same 30 keys, and returns how many watches were accepted. */
  const watchAll = (token: string, nextRevision = 5): number => {
    const before = joined.length;
    for (let i = 0; i < 30; i++) {
      const request = { key: textToBytes(`${i}`), rangeEnd: textToBytes("") };
      const watcher = { token, request, nextRevision } as unknown as Watcher;
      if (!groups.hasCapacityFor(watcher)) continue;
      groups.join(watcher, 4);
      joined.push(watcher);
    }
    return joined.length - before;
  };
  assert.deepEqual([watchAll("a"), watchAll("b"), watchAll("c")], [20, 2, 0]);
  assert.equal(watchAll("a", 1), 20, "a further broadcast of a range needs no room");
  leaveAll();
  assert.deepEqual([watchAll("b"), watchAll("a")], [20, 2]);
});
