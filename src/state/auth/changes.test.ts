import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToText } from "../../common/base/index.ts";
import { api, type Init } from "../../wire/proto/index.ts";
import { Bench, ENABLE_AUTH, keys, outcome } from "../apply/testkit.ts";
import { NAME_BYTES_MAX } from "./changes.ts";
import type { AuthStore } from "./store.ts";

type Request = Init<api.InternalRaftRequest>;

const { READ, WRITE } = api.PERMISSION_TYPE;
const LONGEST = "n".repeat(NAME_BYTES_MAX);

const addUser = (name: string, hashedPassword = ""): Request => ({
  authUserAdd: { name, hashedPassword },
});
const deleteUser = (name: string): Request => ({ authUserDelete: { name } });
const setHash = (name: string, hashedPassword: string): Request => ({
  authUserChangePassword: { name, hashedPassword },
});
const addRole = (name: string): Request => ({ authRoleAdd: { name } });
const deleteRole = (role: string): Request => ({ authRoleDelete: { role } });
const grant = (user: string, role: string): Request => ({ authUserGrantRole: { user, role } });
const revoke = (name: string, role: string): Request => ({ authUserRevokeRole: { name, role } });
const permit = (name: string, range: string, permType: number = READ): Request => ({
  authRoleGrantPermission: { name, perm: { ...keys(range), permType } },
});
const forbid = (role: string, range: string): Request => ({
  authRoleRevokePermission: { role, ...keys(range) },
});

function fixture(): Bench {
  const bench = new Bench();
  bench.setUp(
    ...ENABLE_AUTH,
    addRole("dev"),
    addRole("ops"),
    permit("ops", "b-d"),
    permit("ops", "x"),
  );
  bench.setUp(addUser("ann", btoa("old")), grant("ann", "ops"), grant("root", "ops"));
  bench.setUp({ authUserAdd: { name: "bot", options: { noPassword: true } } });
  return bench;
}

/** Each user as "hash:roles", and each role as its permissions, such as "Rb-d Wx-". */
function contentOf({ isEnabled, users, roles }: AuthStore): Record<string, string> {
  const content: Record<string, string> = { auth: isEnabled ? "on" : "off" };
  const permissionText = ({ permType, key, rangeEnd }: api.Permission): string =>
    `${"RW"[permType]}${bytesToText(key)}-${bytesToText(rangeEnd)}`;
  for (const user of users.all())
    content[bytesToText(user.name)] = `${bytesToText(user.password)}:${user.roles}`;
  for (const role of roles.all())
    content[bytesToText(role.name)] = role.keyPermission.map(permissionText).join(" ");
  return content;
}

const CHANGES: readonly (readonly [string, Request, Record<string, string | undefined>])[] = [
  ["turning authentication off", { authDisable: {} }, { auth: "off" }],
  ["a new user", addUser("bob", btoa("hash")), { bob: "hash:" }],
  ["a hash with a line break", addUser("bob", "aGFz\r\naA=="), { bob: "hash:" }],
  ["a user with the longest name", addUser(LONGEST), { [LONGEST]: ":" }],
  ["deleting a user", deleteUser("ann"), { ann: undefined }],
  ["a new password", setHash("ann", btoa("new")), { ann: "new:ops" }],
  ["a password for a user without one", setHash("bot", btoa("new")), {}],
  ["a second role of a user", grant("ann", "dev"), { ann: "old:dev,ops" }],
  ["the role root, which need not exist", grant("ann", "root"), { ann: "old:ops,root" }],
  ["revoking another role from root", revoke("root", "ops"), { root: ":root" }],
  ["a role with the longest name", addRole(LONGEST), { [LONGEST]: "" }],
  ["deleting a role", deleteRole("ops"), { ops: undefined, ann: "old:", root: ":root" }],
  ["a new permission", permit("ops", "c-\0", WRITE), { ops: "Rb-d Wc-\0 Rx-" }],
  ["a permission for the same range", permit("ops", "b-d", WRITE), { ops: "Wb-d Rx-" }],
  ["a permission with another end", permit("ops", "b-c", WRITE), { ops: "Rb-d Wb-c Rx-" }],
  ["revoking a permission", forbid("ops", "b-d"), { ops: "Rx-" }],
];

for (const [what, request, changed] of CHANGES) {
  test(`${what} needs root, takes one revision, and is stored`, () => {
    const bench = fixture();
    const { auth } = bench.state;
    const { revision } = auth;
    const expected = Object.entries({ ...contentOf(auth), ...changed }).filter(
      ([, text]) => text !== undefined,
    );
    assert.equal(outcome(bench.send(request, "ann")), "permissionDenied");
    assert.equal(outcome(bench.send(request, "root")), "done");
    for (const store of [auth, bench.restart().auth]) {
      assert.deepEqual(contentOf(store), Object.fromEntries(expected));
      assert.equal(store.revision, revision + 1);
    }
  });
}

const WITHOUT_EFFECT: readonly (readonly [string, Request, string])[] = [
  ["turning authentication on again", { authEnable: {} }, "done"],
  ["a user without a name", addUser(""), "userEmpty"],
  ["a user with too long a name", addUser(`${LONGEST}n`), "nameTooLong"],
  ["a user that exists", addUser("ann"), "userAlreadyExist"],
  ["a hash without padding", addUser("bob", "aGFzaA"), "passwordNotUsed"],
  ["a hash that is not base64", setHash("ann", "a-_a"), "passwordNotUsed"],
  ["a password for an unknown user", setHash("bob", ""), "userNotFound"],
  ["deleting the user root", deleteUser("root"), "invalidAuthMgmt"],
  ["deleting an unknown user", deleteUser("bob"), "userNotFound"],
  ["granting to an unknown user", grant("bob", "ops"), "userNotFound"],
  ["granting an unknown role", grant("ann", "qa"), "roleNotFound"],
  ["granting a role again", grant("ann", "ops"), "done"],
  ["revoking root from root", revoke("root", "root"), "invalidAuthMgmt"],
  ["revoking from an unknown user", revoke("bob", "ops"), "userNotFound"],
  ["revoking a role that was not granted", revoke("ann", "root"), "roleNotGranted"],
  ["a role without a name", addRole(""), "roleEmpty"],
  ["a role with too long a name", addRole(`${LONGEST}n`), "nameTooLong"],
  ["a role that exists", addRole("ops"), "roleAlreadyExist"],
  ["deleting the role root", deleteRole("root"), "invalidAuthMgmt"],
  ["deleting an unknown role", deleteRole("qa"), "roleNotFound"],
  ["granting no permission", { authRoleGrantPermission: { name: "ops" } }, "permissionNotGiven"],
  ["a permission without a key", permit("ops", "-b"), "invalidAuthMgmt"],
  ["a permission for an empty range", permit("ops", "b-b"), "invalidAuthMgmt"],
  ["a permission for an unknown role", permit("qa", "b"), "roleNotFound"],
  ["revoking from an unknown role", forbid("qa", "b-d"), "roleNotFound"],
  ["revoking a range with another end", forbid("ops", "b-c"), "permissionNotGranted"],
  ["revoking a range with another start", forbid("ops", "c-d"), "permissionNotGranted"],
];

for (const [what, request, expected] of WITHOUT_EFFECT) {
  test(`${what} changes nothing: ${expected}`, () => {
    const bench = fixture();
    const { auth } = bench.state;
    const before = [contentOf(auth), auth.revision];
    assert.equal(outcome(bench.send(request, "root")), expected);
    assert.deepEqual([contentOf(auth), auth.revision], before);
  });
}

test("authentication needs root with its role, which are protected only while it is on", () => {
  const bench = new Bench();
  for (const [request, expected, revision] of [
    [{ authDisable: {} }, "done", 1],
    [{ authEnable: {} }, "rootUserNotExist", 1],
    [addUser("root"), "done", 2],
    [{ authEnable: {} }, "rootRoleNotExist", 2],
    [addRole("root"), "done", 3],
    [grant("root", "root"), "done", 4],
    [{ authEnable: {} }, "done", 4],
    [{ authDisable: {} }, "done", 5],
    [revoke("root", "root"), "done", 6],
    [deleteRole("root"), "done", 7],
    [deleteUser("root"), "done", 8],
  ] as const)
    assert.deepEqual(
      [outcome(bench.send(request, "root")), bench.state.auth.revision],
      [expected, revision],
    );
});

for (const [what, request, expected] of [
  ["a new password ends the user's tokens", setHash("ann", btoa("new")), ["root"]],
  ["deleting a user ends the user's tokens", deleteUser("ann"), ["root"]],
  ["turning authentication off ends all tokens", { authDisable: {} }, []],
  ["a new role ends no token", grant("ann", "dev"), ["ann", "root"]],
] as const) {
  test(`${what}, also on a member that gets the change in a snapshot`, () => {
    const [leader, follower] = [fixture(), fixture()];
    const stores = [leader.state.auth, follower.state.auth];
    for (const { tokens } of stores)
      for (const user of ["ann", "root"]) tokens.assign(user, user, 1);
    leader.setUp(request);
    follower.state.auth.replaceWith(leader.state.auth);
    for (const { tokens } of stores)
      assert.deepEqual(
        ["ann.0", "root.0"].flatMap((token) => tokens.use(token) ?? []),
        expected,
      );
  });
}

test("a revoked permission ends at once, also on a member that gets it in a snapshot", () => {
  const [leader, follower] = [fixture(), fixture()];
  const stores = [leader.state.auth, follower.state.auth];
  const refusalOf = (auth: AuthStore): string | undefined =>
    auth.rightsOf({ user: "ann", authRevision: auth.revision }).refusalToRead(keys("x").key);
  assert.deepEqual(stores.map(refusalOf), [undefined, undefined]);
  leader.setUp(forbid("ops", "x"));
  follower.state.auth.replaceWith(leader.state.auth);
  assert.deepEqual(stores.map(refusalOf), ["permissionDenied", "permissionDenied"]);
});
