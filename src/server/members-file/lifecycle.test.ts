import assert from "node:assert/strict";
import { test } from "node:test";
import { CLUSTER_ID, idOf, listOf, membersOf } from "../../state/member-list/testkit.ts";
import { followList } from "./lifecycle.ts";
import { Observer } from "./observer.ts";
import type { HostPort } from "./ports.ts";

const data = { id: idOf("a"), clusterId: CLUSTER_ID, members: membersOf("abc"), removedIds: [] };

/**
 * Which starts of a process with `--force-new-cluster` are forced, among silent peers. Each start
 * ends in a conflict, and `opens` says whether it has opened the log before.
 */
async function forcedStarts(opens: readonly boolean[]): Promise<boolean[]> {
  const forced: boolean[] = [];
  const stop = new AbortController();
  const logger = { info: () => {}, warn: () => {}, error: () => {} };
  const observer = new Observer({
    name: "a",
    processId: 1n,
    file: { list: listOf("abc"), problem: undefined },
    ask: async () => ({ state: "silent", reason: "-" }),
    time: { now: () => 0, sleep: async () => {} },
    logger,
  });
  const host: HostPort = {
    configure: () => ({ hasPeerUrl: true }),
    openPorts: async () => {},
    standBy: (wait) => wait(),
    startMember: async ({ isForced, opened }) => {
      if (opens[forced.length]) await opened();
      if (forced.push(isForced) === opens.length) stop.abort();
      return { kind: "conflict", data, answers: new Map() };
    },
  };
  const disk = { prepare: async () => ({ kind: "member" }), claims: { read: async () => {} } };
  await followList({ host, disk, observer, logger, isForced: true, signal: stop.signal } as never);
  return forced;
}

test("--force-new-cluster counts until a start has opened the log, and never again", async () => {
  assert.deepEqual(await forcedStarts([false, true, true, true]), [true, true, false, false]);
});
