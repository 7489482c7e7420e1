import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToText, textToBytes } from "../../common/base/index.ts";
import { encodeConfChange, ENTRY_TYPE } from "../../wire/proto/index.ts";
import { type Change, confStateOf, writeChange } from "../cluster/index.ts";
import { member } from "../cluster/testkit.ts";
import type { MemberChange } from "./member-change.ts";
import { Bench } from "./testkit.ts";

const add = (id: bigint, more: object = {}): Change => ({
  kind: "add",
  id,
  member: member(id, more),
});
const LEARNER = { isLearner: true };

/** Applies a change as the next entry. `told` is the id that raft got, if it got the change. */
function apply({ state }: Bench, change: Change): MemberChange & { told: bigint | undefined } {
  let told: bigint | undefined;
  const data = encodeConfChange({ ...writeChange(change), id: 77n });
  const entry = { type: ENTRY_TYPE.confChange, index: state.appliedIndex + 1, term: 1, data };
  const changed = state.applyConfChange(entry, ({ nodeId }) => {
    told = nodeId;
    return confStateOf(state.members.list());
  });
  assert.ok(!("next" in changed));
  return { ...changed, told };
}

test("a change reaches raft, and a refused one reaches it without its member", () => {
  const bench = new Bench();
  const moved = member(2n, { peerUrls: ["http://x:1"] });
  const none = { id: 77n, isReplayed: false, error: undefined, set: undefined, removed: undefined };
  for (const [change, effect] of [
    [add(2n, LEARNER), { told: 2n, set: member(2n, LEARNER) }],
    [add(1n), { told: 1n, set: member(1n) }],
    [add(3n, LEARNER), { told: 0n, error: "tooManyLearners" }],
    [
      { kind: "promote", id: 2n },
      { told: 2n, set: member(2n) },
    ],
    [
      { kind: "update", id: 2n, peerUrls: moved.peerUrls },
      { told: 2n, set: moved },
    ],
    [
      { kind: "remove", id: 2n },
      { told: 2n, removed: moved },
    ],
    [add(2n), { told: 0n, error: "memberNotFound" }],
  ] as const)
    assert.deepEqual(apply(bench, change), { ...none, change, ...effect });
});

test("a replay skips the changes that the page file holds, and a removed id stays unusable", () => {
  const bench = new Bench();
  const log: Change[] = [add(1n), add(2n), add(3n, LEARNER), { kind: "remove", id: 2n }];
  for (const change of log) apply(bench, change);
  bench.restart();
  const stored = bench.db.bucket("meta").get(textToBytes("confState"))!;
  assert.equal(bytesToText(stored), '{"voters":[1],"learners":[3],"auto_leave":false}');
  for (const change of log) {
    const { isReplayed, told, error } = apply(bench, change);
    assert.deepEqual([isReplayed, told, error], [true, undefined, undefined]);
  }
  assert.equal(apply(bench, add(2n)).error, "memberNotFound");
});
