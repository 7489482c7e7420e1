import assert from "node:assert/strict";
import { test } from "node:test";
import { api } from "../../wire/proto/index.ts";
import { Bench, ENABLE_AUTH, keys } from "../apply/testkit.ts";
import { EVERYTHING, Rights } from "./rights.ts";
import { NOBODY } from "./store.ts";

const DENIED = "permissionDenied";

test("rights depend on the user, and on the revision at which the user was recognized", () => {
  const bench = new Bench();
  const { auth } = bench.state;
  assert.equal(auth.rightsOf(NOBODY), Rights.ALL);
  bench.setUp(...ENABLE_AUTH, { authUserAdd: { name: "ann" } });
  const now = auth.revision;
  for (const [identity, toAdminister, toUseKeys] of [
    [auth.ownIdentity, undefined, undefined],
    [{ user: "root", authRevision: now + 1 }, undefined, undefined],
    [{ user: "root", authRevision: now - 1 }, undefined, "authOldRevision"],
    [{ user: "ann", authRevision: now }, DENIED, DENIED],
    [{ user: "ann", authRevision: now - 1 }, DENIED, "authOldRevision"],
    [{ user: "bob", authRevision: now }, "userNotFound", DENIED],
    [NOBODY, "userEmpty", "userEmpty"],
  ] as const) {
    const rights = auth.rightsOf(identity);
    const { key, rangeEnd } = keys("\0-\0");
    assert.deepEqual(
      [rights.refusalToAdminister, rights.refusalToRead(key, rangeEnd), rights.refusalToWrite(key)],
      [toAdminister, toUseKeys, toUseKeys],
      JSON.stringify(identity),
    );
  }
});

test("the role root has every permission once it exists", () => {
  const bench = new Bench();
  assert.equal(bench.state.auth.permissionsOf("root"), undefined);
  bench.setUp({ authRoleAdd: { name: "root" } });
  assert.deepEqual(bench.state.auth.permissionsOf("root"), [EVERYTHING]);
});

test("the permissions of all roles of a user add up", () => {
  const rights = Rights.ofRoles(["a-c", "missing", "c-e"], (role) =>
    role === "missing" ? undefined : [{ ...keys(role), permType: api.PERMISSION_TYPE.READ }],
  );
  const { key, rangeEnd } = keys("a-e");
  assert.equal(rights.refusalToRead(key, rangeEnd), undefined);
});

test("names are listed in the order of their UTF-8 bytes", () => {
  const bench = new Bench();
  for (const name of ["\u{10000}", "\uffff", "a"]) bench.setUp({ authRoleAdd: { name } });
  assert.deepEqual(bench.state.auth.roles.names(), ["a", "\uffff", "\u{10000}"]);
});
