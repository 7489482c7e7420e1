import assert from "node:assert/strict";
import { test } from "node:test";
import type { Answer } from "./report.ts";
import { routesOf } from "./routes.ts";
import { idOf, memberOf, serving, standby, urlOf } from "./testkit.ts";

const B = serving("b", "ab") as Answer;

/** The routes of a, whose line has the URL `own`, when b's line differs from its stored URL. */
function routes({
  own = urlOf("a"),
  stored = urlOf("b"),
  listed = urlOf("new"),
  answer = B,
  runsAtStored = false,
  earlier = new Map<bigint, string>(),
}): [bigint, string][] {
  const list = [
    { name: "a", url: own },
    { name: "b", url: listed },
  ];
  const members = [memberOf("a"), memberOf("b", { peerUrls: [stored] })];
  const answers = new Map([[listed, answer]]);
  if (runsAtStored) answers.set(stored, B);
  return [...routesOf(serving("a", "ab", { list, members, leader: 0n }), answers, earlier)];
}

test("without a leader, a member dials the listed URL at which its peer runs", () => {
  assert.deepEqual(routes({}), [[idOf("b"), urlOf("new")]]);
});

test("another cluster, id or name gets no route, nor does a process that stands by", () => {
  const wrong = [{ clusterId: 7n }, { id: 7n }, { id: idOf("a") }, { name: "c" }];
  for (const answer of [...wrong.map((more) => serving("b", "ab", more)), standby("b", "ab")])
    assert.deepEqual(routes({ answer }), []);
});

test("a copy does not take the place of a peer that runs at its stored URL", () => {
  assert.deepEqual(routes({ runsAtStored: true }), []);
});

test("a member with TLS never routes a peer from https to http", () => {
  const [own, secure] = ["https://a:2380", "https://b:2380"];
  assert.deepEqual(routes({ own, stored: secure }), []);
  assert.equal(routes({ own, listed: secure }).length, 1);
  assert.equal(routes({ own }).length, 1);
  assert.equal(routes({ stored: secure }).length, 1);
});

test("a route outlasts silence, but not its line, or an answer at the stored URL", () => {
  const earlier = new Map([[idOf("b"), urlOf("new")]]);
  const answer: Answer = { state: "silent", reason: "-" };
  assert.deepEqual(routes({ earlier, answer }), [...earlier]);
  assert.deepEqual(routes({ earlier, answer, listed: urlOf("other") }), []);
  assert.deepEqual(routes({ earlier, answer, runsAtStored: true }), []);
});
