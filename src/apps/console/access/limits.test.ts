import assert from "node:assert/strict";
import { test } from "node:test";
import { LoginThrottle, networkOf } from "./login-throttle.ts";
import { Secrets } from "./secrets.ts";

function secrets() {
  const clock = { ms: 0 };
  const ended: string[] = [];
  const limits = { countMax: 2, idleMs: 10, lifeMs: 25, now: () => clock.ms };
  return { clock, ended, kept: new Secrets<string>({ ...limits, onEnd: (v) => ended.push(v) }) };
}

test("a secret ends when it is unused, and at the end of its life although it is used", () => {
  const { clock, ended, kept } = secrets();
  const [used, unused] = [kept.add("used"), kept.add("unused")];
  for (clock.ms of [9, 18, 24]) assert.equal(kept.find(used), "used");
  kept.sweep();
  assert.deepEqual(ended, ["unused"]);
  clock.ms = 25;
  assert.deepEqual([kept.find(used), kept.find(unused)], [undefined, undefined]);
  kept.end(used);
  assert.deepEqual(ended, ["unused", "used"]);
  assert.deepEqual([kept.endingOf(used), kept.endingOf(unused)], ["old", "idle"]);
});

test("at the bound, the secret ends that was unused for longest", () => {
  const { ended, kept } = secrets();
  const first = kept.add("first");
  kept.add("second");
  kept.find(first);
  kept.add("third");
  assert.deepEqual([ended, kept.values], [["second"], ["first", "third"]]);
});

test("only the reasons of the latest endings are kept", () => {
  const { kept } = secrets();
  const all = ["a", "b", "c", "d", "e"].map((value) => kept.add(value));
  const endings = all.map((secret) => kept.endingOf(secret));
  assert.deepEqual(endings, [undefined, "evicted", "evicted", undefined, undefined]);
});

test("a guesser gets the burst and one attempt for each interval, also with an own password", () => {
  let now = 0;
  const guesses = new LoginThrottle({ burst: 3, intervalMs: 100 }, () => now);
  let wrong = 0;
  for (; now <= 1000; now++) {
    if (guesses.waitMs("guesser") > 0) continue;
    guesses.count("guesser");
    guesses.refund("guesser");
    guesses.count("guesser");
    wrong++;
  }
  assert.equal(wrong, 3 + 10);
  assert.deepEqual([guesses.waitMs("guesser"), guesses.waitMs("another")], [99, 0]);
});

test("the addresses of one IPv6 network count as one guesser", () => {
  const addresses = ["2001:db8::1", "2001:db8::5:6:7:8", "2001:db8:0:0:1::", "2001:db8:0:1::1"];
  const network = "2001:db8:0:0";
  assert.deepEqual(addresses.map(networkOf), [network, network, network, "2001:db8:0:1"]);
  assert.equal(networkOf("127.0.0.2"), "127.0.0.2");
});
