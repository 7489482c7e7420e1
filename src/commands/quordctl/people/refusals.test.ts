import assert from "node:assert/strict";
import { test } from "node:test";
import { fail } from "../../../wire/proto/index.ts";
import { refusalAdvice } from "./refusals.ts";

test("advice on access does not assume that root has a password", () => {
  for (const error of ["permissionDenied", "authFailed", "userEmpty"] as const) {
    for (const command of ["get", "user list"])
      assert.doesNotMatch(refusalAdvice(command, fail(error).message)!.join(" "), /--user root/);
  }
});
