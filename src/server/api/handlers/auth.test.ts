import assert from "node:assert/strict";
import { textToBytes as bytes } from "../../../common/base/index.ts";
import { prefixRange, RPC } from "../../../wire/proto/index.ts";
import { ROOT, serverTest } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";
import { NAME_BYTES_MAX } from "../../../state/auth/index.ts";

const { Auth } = RPC;

serverTest(
  "each change of users and roles shows in the next read",
  async ({ leader, enableAuth }) => {
    const before = await leader.call(Auth.AuthStatus, {});
    await enableAuth();
    const ask: Server["call"] = (method, request) => leader.call(method, request, ROOT);
    const after = await ask(Auth.AuthStatus, {});
    assert.deepEqual(
      [before.enabled, after.enabled, after.authRevision - before.authRevision],
      [false, true, 14],
    );
    assert.deepEqual((await ask(Auth.UserGet, { name: "owner" })).roles, ["owner"]);
    assert.equal((await ask(Auth.RoleGet, { role: "owner" })).perm.length, 1);

    await ask(Auth.RoleRevokePermission, { role: "owner", ...prefixRange(bytes("own/")) });
    await ask(Auth.UserRevokeRole, { name: "owner", role: "owner" });
    await ask(Auth.UserDelete, { name: "guest" });
    await ask(Auth.RoleDelete, { role: "reader" });
    await ask(Auth.UserChangePassword, { name: "owner", password: "new" });
    await ask(Auth.Authenticate, { name: "owner", password: "new" });
    await ask(Auth.AuthDisable, {});
    assert.deepEqual((await ask(Auth.UserGet, { name: "owner" })).roles, []);
    assert.deepEqual((await ask(Auth.RoleGet, { role: "owner" })).perm, []);
    assert.deepEqual((await ask(Auth.UserList, {})).users, ["owner", "reader", "root"]);
    assert.deepEqual((await ask(Auth.RoleList, {})).roles, ["guest", "owner", "root"]);
    assert.equal(await leader.outcome(Auth.UserGet, { name: "guest" }), "userNotFound");
    assert.equal(await leader.outcome(Auth.RoleGet, { role: "reader" }), "roleNotFound");
  },
);

serverTest("the name of a user has a limit", async ({ leader }) => {
  const add = (length: number) => leader.outcome(Auth.UserAdd, { name: "n".repeat(length) });
  assert.deepEqual(
    [await add(NAME_BYTES_MAX), await add(NAME_BYTES_MAX + 1)],
    ["ok", "nameTooLong"],
  );
});

serverTest("a name that etcd cannot store stays out of the log", async ({ leader, sleep }) => {
  await sleep(1000);
  const { appliedIndex } = leader.member.state;
  for (const name of ["n".repeat(NAME_BYTES_MAX + 1), "é".repeat(NAME_BYTES_MAX / 2 + 1)]) {
    assert.equal(await leader.outcome(Auth.RoleAdd, { name }), "nameTooLong");
    for (const options of [{ noPassword: false }, { noPassword: true }])
      assert.equal(await leader.outcome(Auth.UserAdd, { name, options }), "nameTooLong");
  }
  assert.equal(leader.member.state.appliedIndex, appliedIndex);
});
