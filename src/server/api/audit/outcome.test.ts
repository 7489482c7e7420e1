import assert from "node:assert/strict";
import { test } from "node:test";
import { CODE, type ErrorName, fail } from "../../../wire/proto/index.ts";
import { outcomeOfEnd } from "./outcome.ts";

test("a call counts as refused only if it surely has changed nothing", () => {
  const errors: Record<string, ErrorName[]> = {
    refused: [
      "permissionDenied",
      "emptyKey",
      "tooManyRequests",
      "noLeader",
      "diskStalled",
      "unhealthy",
      "proposalDropped",
      "passwordNotUsed",
      "passwordTooLong",
      "memberNotEnoughStarted",
    ],
    unknown: [
      "timeout",
      "timeoutDueToLeaderFail",
      "stopped",
      "noSpace",
      "contextCanceled",
      "contextDeadlineExceeded",
    ],
  };
  for (const [result, names] of Object.entries(errors)) {
    for (const failure of names.map(fail))
      assert.deepEqual(outcomeOfEnd(failure), { result, error: failure.message });
  }
});

test("of an unknown error, only the code is shown", () => {
  for (const [code, outcome] of [
    [CODE.ok, { result: "ok" }],
    [CODE.invalidArgument, { result: "refused", error: "InvalidArgument" }],
    [CODE.resourceExhausted, { result: "unknown", error: "ResourceExhausted" }],
  ] as const) {
    assert.deepEqual(outcomeOfEnd({ code, message: "a secret" }), outcome);
  }
});
