import assert from "node:assert/strict";
import { test } from "node:test";
import type { AuthChange } from "../../../console/api/users-types.ts";
import { lockoutOf, type AuthState } from "./lockout.ts";

const ANN: AuthState = { isEnabled: true, user: "ann", isTeam: false };

const CASES: readonly (readonly [AuthChange, Partial<AuthState>, RegExp | undefined])[] = [
  [{ kind: "enable" }, { isEnabled: false, user: undefined }, /again with --user/],
  [{ kind: "disable" }, { isTeam: true }, /sign everybody out/],
  [{ kind: "delete-user", user: "ann" }, {}, /your own user/],
  [{ kind: "delete-user", user: "ann" }, { isEnabled: false }, undefined],
  [{ kind: "delete-user", user: "bob" }, {}, undefined],
  [{ kind: "delete-user", user: "bob" }, { user: undefined }, /certificate/],
  [{ kind: "revoke-role", user: "ann", role: "root" }, {}, /cannot take this back/],
  [{ kind: "revoke-role", user: "ann", role: "reader" }, {}, undefined],
  [{ kind: "grant-role", user: "ann", role: "root" }, {}, undefined],
  [{ kind: "set-password", user: "ann", password: "" }, {}, /start the console again/],
  [{ kind: "set-password", user: "ann", password: "" }, { user: undefined }, undefined],
];

test("a step is warned of exactly if it can shut somebody out", () => {
  for (const [change, standing, expected] of CASES) {
    const warning = lockoutOf(change, { ...ANN, ...standing });
    if (expected === undefined) assert.equal(warning, undefined, JSON.stringify(change));
    else assert.match(warning ?? "", expected);
  }
});
