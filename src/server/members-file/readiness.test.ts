import assert from "node:assert/strict";
import { test } from "node:test";
import type { Answer } from "../../state/member-list/index.ts";
import { CLUSTER_ID, idOf, listOf, membersOf, serving } from "../../state/member-list/testkit.ts";
import { LATE } from "./observer.ts";
import { awaitReadiness } from "./readiness.ts";

const members = membersOf("abc");
const hearing = (names: string): Answer =>
  serving("a", "abc", { members, heardIds: [...names].map(idOf) });

/** After how many rounds c is ready. `script` has a's first answers, and all others are late. */
async function roundsOfC(linked: string, script: readonly Answer[]): Promise<number> {
  let rounds = 0;
  const ids = (): bigint[] => [...linked].map(idOf);
  const member = {
    ids: { memberId: idOf("c"), clusterId: CLUSTER_ID },
    leader: idOf("a"),
    state: { members: { list: () => members, removedIds: () => [] }, alarms: {} },
    sleep: async () => assert.ok(rounds < 100),
  };
  const ask = async (urls: readonly string[]): Promise<Map<string, Answer>> =>
    new Map<string, Answer>(urls.map((url) => [url, LATE])).set(urls[0]!, script[rounds++] ?? LATE);
  await awaitReadiness(
    { member, links: { linkedIds: ids, heardIds: ids } } as never,
    { observer: { list: listOf("abc"), ask }, onReady: () => {} } as never,
    new AbortController().signal,
    () => {},
  );
  return rounds;
}

test("a late answer does not hide a voter that only the leader hears", async () => {
  assert.equal(await roundsOfC("a", [LATE, hearing("bc"), LATE, hearing("c")]), 4);
});

test("a peer that is always late holds a member up only for a while, and only if it is heard", async () => {
  assert.equal(await roundsOfC("a", []), 11);
  assert.equal(await roundsOfC("a", [hearing("c")]), 1);
});
