// Entries that a member of etcd may log, and that quord would refuse from a client.
import assert from "node:assert/strict";
import { test } from "node:test";
import { textToBytes } from "../../common/base/index.ts";
import { toEnd } from "../../common/base/testkit.ts";
import { api, REQUEST, withAnyText } from "../../wire/proto/index.ts";
import { nestedTxn } from "../../wire/proto/testkit.ts";
import { AuthStore } from "../auth/index.ts";
import { Bench } from "./testkit.ts";

const key = textToBytes("k");

/** Adds a user with a role of the same name, which may write `key`. */
function addUser(bench: Bench, name: string): void {
  const perm = { key, permType: api.PERMISSION_TYPE.WRITE };
  const { AuthRoleGrantPermissionRequest: Permit, AuthUserGrantRoleRequest: Grant } = api;
  const errors = [
    bench.apply(REQUEST.authRoleAdd, withAnyText(api.AuthRoleAddRequest), { name }),
    bench.apply(REQUEST.authRoleGrantPermission, withAnyText(Permit), { name, perm }),
    bench.apply(REQUEST.authUserAdd, withAnyText(api.AuthUserAddRequest), { name }),
    bench.apply(REQUEST.authUserGrantRole, withAnyText(Grant), { user: name, role: name }),
  ].flatMap(({ error }) => error ?? []);
  assert.deepEqual(errors, []);
}

/** Turns authentication on, and returns the function that applies a txn of a user. */
function withUsers(bench: Bench, ...names: string[]) {
  for (const name of ["root", ...names]) addUser(bench, name);
  bench.apply(REQUEST.authEnable, api.AuthEnableRequest, {});
  const authRevision = bench.state.auth.revision;
  return (user: string, txn: Uint8Array) =>
    bench.applyEncoded(REQUEST.txn, txn, { user, authRevision }).error;
}

test("a txn is checked and applied however deep it is nested", () => {
  const bench = new Bench();
  const apply = withUsers(bench, "ann");
  assert.equal(apply("bob", nestedTxn(20_000)), "permissionDenied");
  assert.equal(apply("ann", nestedTxn(20_000)), undefined);
  assert.notEqual(bench.state.store.get(key), undefined);
});

test("names that are not UTF-8 are told apart, and stored as they came", () => {
  const bench = new Bench();
  const apply = withUsers(bench, "\udce9", "\udcff");
  assert.equal(apply("\udce9", nestedTxn(0)), undefined);
  assert.equal(apply("\ufffd", nestedTxn(0)), "permissionDenied");
  const stored = bench.db.bucket("authUsers").get(Uint8Array.of(0xe9));
  assert.deepEqual([...stored!], [0x0a, 1, 0xe9, 0x1a, 1, 0xe9, 0x22, 0]);
  const restored = new AuthStore(bench.db, { tokenTtlMs: 1000, clock: () => 0 });
  toEnd(restored.restore());
  assert.deepEqual(restored.users.names(), ["root", "\udce9", "\udcff"]);
});

test("a request of an unknown kind is not skipped", () => {
  const bench = new Bench();
  bench.put("k");
  assert.throws(() => bench.applyEncoded(1999, key), /log entry 2 holds a request \(field 1999\)/);
  assert.equal(bench.state.appliedIndex, 1);
});
