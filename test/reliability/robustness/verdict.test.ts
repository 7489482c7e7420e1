import assert from "node:assert/strict";
import { test } from "node:test";
import { isOnlySlow, verdictOf } from "./verdict.ts";

const REACHED = "failpoint reached: raftBeforeSave=panic";
const SLOW = "    traffic.go:1: Requiring minimal 100 qps, got 40.5 qps";
const PASSED = `fault: raftBeforeSave=panic
${REACHED}
Linearization success
Watch validation success
Serializable validation success
PASS`;

const outcomeWith = (find: string, replace: string): string =>
  verdictOf(PASSED.replace(find, replace)).outcome;

test("a run passes only if it has reached its own failpoint", () => {
  assert.equal(verdictOf(PASSED).outcome, "passed");
  assert.equal(outcomeWith("=panic", "=sleep"), "inconclusive");
});

test("a member that ends before its failpoint fails the run", () => {
  assert.equal(outcomeWith(REACHED, ""), "failed");
});

test("a member's crash fails a run that has not noticed it", () => {
  const fatal = '{"level":"fatal","msg":"stopping: the member cannot continue safely"}';
  assert.equal(outcomeWith("PASS", `${fatal}\nPASS`), "failed");
  assert.equal(outcomeWith("PASS", `${fatal}\n${SLOW}\nFAIL`), "failed");
});

test("a blackhole until a snapshot needs a snapshot after it", () => {
  const withLog = (log: string): string =>
    outcomeWith("raftBeforeSave=panic", `blackholeUntilSnapshot\n${log}`);
  assert.equal(withLog('Traffic restored\n"applied snapshot"'), "passed");
  assert.equal(withLog('"applied snapshot"\nTraffic restored'), "inconclusive");
});

test("a low rate is no pass, and hides no other error", () => {
  assert.equal(outcomeWith("PASS", `${SLOW}\nFAIL`), "inconclusive");
  assert.equal(outcomeWith("PASS", `${SLOW}\n    main_test.go:1: hash mismatch\nFAIL`), "failed");
  assert.equal(outcomeWith("PASS", "FAIL"), "failed");
});

test("a slow run is accepted only with served calls, its fault and all validations", () => {
  const slow = PASSED.replace("PASS", `${SLOW}\nFAIL`);
  assert.ok(isOnlySlow(verdictOf(slow)));
  assert.ok(!isOnlySlow(verdictOf(slow.replace("40.5", "0.000000"))));
  assert.ok(!isOnlySlow(verdictOf(slow.replace("=panic", "=sleep"))));
  assert.ok(!isOnlySlow(verdictOf(slow.replace("Linearization success", ""))));
});

test("a run fails if the suite has left out a validation or a member's WAL", () => {
  assert.equal(outcomeWith("Watch validation success", ""), "failed");
  assert.equal(outcomeWith("PASS", "Failed to read WAL\nPASS"), "failed");
});

test("only a snapshot file may vanish while the suite copies a member's directory", () => {
  const without = (file: string): string =>
    outcomeWith("PASS", `    main_test.go:1: open member/snap/${file}: no such file\nFAIL`);
  assert.equal(without("tmp-1"), "inconclusive");
  assert.equal(without("db"), "failed");
});
