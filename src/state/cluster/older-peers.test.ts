import assert from "node:assert/strict";
import { test } from "node:test";
import { refusalOfHold, refusalOfPeers, versionForPeers } from "./older-peers.ts";
import { decideClusterVersion } from "./versions.ts";

for (const [server, cluster, isRefused] of [
  ["3.4.23", "3.4.0", true],
  ["3.2.21", "not_decided", true],
  ["3.5.16", "3.4.0", true],
  ["3.5.16", "3.0.0", false],
  ["3.5.16", "not_decided", false],
  ["unknown", "3.5.0", false],
  ["3.5.0", "3.5.0", false],
  [versionForPeers(), "3.3.0", false],
  [versionForPeers("3.5"), "3.4.0", false],
] as const) {
  test(`a peer of ${server} in a cluster of ${cluster} is ${isRefused ? "refused" : "fine"}`, () => {
    assert.equal(refusalOfPeers([{ url: "http://a:1", server, cluster }]) !== undefined, isRefused);
  });
}

test("one member holds the cluster version, also while it is silent", () => {
  const decide = (held: string | undefined) =>
    decideClusterVersion({ cluster: "3.5.0", servers: ["3.7.3", held], downgrade: undefined });
  assert.deepEqual(decide(versionForPeers("3.5")), { kind: "keep" });
  assert.deepEqual(decide(undefined), { kind: "keep" });
  assert.deepEqual(decide(versionForPeers("3.6")), { kind: "set", version: "3.6.0" });
});

test("a leader proposes no version to a member that the entry would crash", () => {
  const seen = { cluster: "", servers: ["3.7.3", "3.4.23"], downgrade: undefined };
  assert.deepEqual(decideClusterVersion(seen), { kind: "keep" });
});

test("a hold cannot lower the version of a cluster", () => {
  assert.match(
    refusalOfHold("3.7.0", "3.6")!,
    /=3.6 cannot lower a cluster that has version 3.7 already/,
  );
  for (const cluster of ["", "3.5.0", "3.6.0"])
    assert.equal(refusalOfHold(cluster, "3.6"), undefined);
  assert.equal(refusalOfHold("3.8.0", ""), undefined);
});
