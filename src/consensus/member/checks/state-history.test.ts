import assert from "node:assert/strict";
import { test } from "node:test";
import { Bench, ENABLE_AUTH, keys } from "../../../state/apply/testkit.ts";
import type { StateSummary } from "../ports.ts";
import { StateHistory } from "./state-history.ts";
import { differences } from "./state-verdict.ts";

type Requests = readonly Parameters<Bench["send"]>[0][];

const summaryOf = ({ state }: Bench): StateSummary => new StateHistory(state, 0).latest!;

const grant = (range: string, permType = 0): Requests[number] => ({
  authRoleGrantPermission: { name: "r", perm: { ...keys(range), permType } },
});

function benchAfter(requests: Requests): Bench {
  const bench = new Bench();
  bench.setUp(...ENABLE_AUTH, { authRoleAdd: { name: "r" } }, grant("a-b"), grant("a-c"));
  bench.setUp({ put: keys("k") }, { leaseGrant: { ID: 1n, TTL: 5 } }, ...requests);
  return bench;
}

// biome-ignore format: a table
const CHANGES: readonly [what: string, requests: Requests, parts: string][] = [
  ["a put", [{ put: keys("k") }], "revision, keys"],
  ["a lease", [{ leaseGrant: { ID: -1n, TTL: 5 } }], "leases"],
  ["a revoke", [{ leaseRevoke: { ID: 1n } }], "leases"],
  ["turning authentication off", [{ authDisable: {} }], "auth"],
  ["a user", [{ authUserAdd: { name: "ann" } }], "auth"],
  ["a user's role", [{ authUserGrantRole: { user: "root", role: "r" } }], "auth"],
  ["deleting a role", [{ authRoleDelete: { role: "r" } }], "auth"],
  ["the type of a permission", [grant("a-b", 1)], "auth"],
  ["a repeated permission", [grant("a-c")], ""],
  ["the order of permissions", [{ authRoleRevokePermission: { role: "r", ...keys("a-b") } }, grant("a-b")], ""],
  ["a password's hash", [{ authUserChangePassword: { name: "root", hashedPassword: "AAAA" } }], ""],
  ["a lease's TTL", [{ leaseRevoke: { ID: 1n } }, { leaseGrant: { ID: 1n, TTL: 9 } }], ""],
  ["a checkpoint", [{ leaseCheckpoint: { checkpoints: [{ ID: 1n, remainingTTL: 3 }] } }], ""],
  ["a compaction", [{ compaction: { revision: 2 } }], ""],
];

for (const [what, requests, parts] of CHANGES) {
  test(`${what} changes ${parts || "nothing"} in the summary, also after a restart`, () => {
    const bench = benchAfter(requests);
    const summary = summaryOf(bench);
    assert.equal(differences(summary, summaryOf(benchAfter([]))).join(", "), parts);
    bench.restart({ ttlSecondsMin: 30 });
    assert.deepEqual(summaryOf(bench), summary);
  });
}

test("the digests are those of version 1; any others need a new version in SUMMARY_PATH", () => {
  const digests = { keys: 2273214852, leases: 1841365278, auth: 2016029765 };
  assert.deepEqual(summaryOf(benchAfter([])), { index: 8, revision: 2, ...digests });
});

test("recent indexes are all remembered, and of older ones each 1,024th", () => {
  const bench = new Bench();
  const history = new StateHistory(bench.state, 0);
  for (let i = 0; i < 6000; i++) {
    bench.put("k");
    history.record();
  }
  const found = [9000, 5999, 1905, 1904, 1023, 0].map((index) => history.upTo(index));
  assert.deepEqual(
    found.map((one) => one && `${one.index} ${one.revision}`),
    ["6000 6001", "5999 6000", "1905 1906", "1024 1025", undefined, undefined],
  );
});

test("during a replay the summary has the index of the page file", () => {
  const bench = benchAfter([{ clusterVersionSet: { ver: "3.5.0" } }]);
  const stored = summaryOf(bench);
  const history = new StateHistory(bench.restart(), stored.index);
  bench.put("skipped");
  history.record();
  assert.deepEqual([history.latest, history.upTo(1)], [stored, undefined]);
});

test("a directory of etcd 3.4 has no summary until its log has been replayed", () => {
  const bench = new Bench();
  bench.setUp({ clusterVersionSet: { ver: "3.4.0" } });
  const history = new StateHistory(bench.state, 2);
  for (const index of [undefined, 3]) {
    bench.put("k");
    history.record();
    assert.equal(history.latest?.index, index);
  }
});
