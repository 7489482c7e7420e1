import assert from "node:assert/strict";
import { test } from "node:test";
import { AuthError, type Keys, PermissionDeniedError } from "./index.ts";
import { freePort } from "../../../test/lib/processes.ts";
import { clientOf, oneMember } from "../../../test/lib/clients/fixture.ts";

const member = await oneMember(["--bcrypt-cost=4", "--strict-reconfig-check=false"]);
const peerUrls = async (): Promise<string[]> => [`http://127.0.0.1:${await freePort()}`];

test("the status names the member, and a learner comes and goes", async (t) => {
  const client = clientOf(t, member);
  const { members } = client;
  const { revision } = await client.put("k", "");
  const [status, [first]] = [await client.status(), await members.list()];
  assert.deepEqual(
    [status.memberId, status.leaderId, status.revision],
    [first!.id, first!.id, revision],
  );
  const learner = await members.add(await peerUrls(), { isLearner: true });
  await assert.rejects(members.promote(learner.id), /in sync with leader/);
  const moved = await peerUrls();
  await members.update(learner.id, moved);
  assert.deepEqual((await members.list()).find(({ id }) => id === learner.id)?.peerUrls, moved);
  await members.remove(learner.id);
  assert.deepEqual(await members.list({ serializable: true }), [first]);
});

test("a permission comes back as it was granted", async (t) => {
  const { roles } = clientOf(t, member);
  await roles.add("r");
  const forms: Keys[] = [
    "k",
    { prefix: "p/" },
    { prefix: "" },
    { from: "a" },
    { from: "a", to: "c" },
  ];
  for (const keys of forms) {
    await roles.grant("r", "write", keys);
    assert.deepEqual((await roles.get("r"))?.permissions, [{ access: "write", keys }]);
    await roles.revoke("r", keys);
  }
  await roles.delete("r");
  assert.deepEqual([await roles.get("r"), await roles.list()], [undefined, []]);
});

test("a user may do what the roles permit", async (t) => {
  const as = (name: string, password: string) => clientOf(t, member, { user: { name, password } });
  const { users, roles, auth } = as("root", "secret");
  for (const name of ["root", "app"]) {
    await users.add(name, "secret");
    await roles.add(name);
    await users.grantRole(name, name);
  }
  await auth.enable();
  await roles.grant("app", "read", { prefix: "app/" });
  await users.changePassword("app", "new");
  await users.add("machine", null);
  assert.deepEqual(
    [await auth.isEnabled(), await users.list()],
    [true, ["app", "machine", "root"]],
  );
  await assert.rejects(as("app", "secret").get("app/k"), AuthError);
  const app = as("app", "new");
  assert.equal(await app.get("app/k"), undefined);
  await assert.rejects(app.put("app/k", ""), PermissionDeniedError);
  await users.revokeRole("app", "app");
  assert.deepEqual(await users.get("app"), { name: "app", roles: [] });
  await users.delete("app");
  assert.equal(await users.get("app"), undefined);
  await auth.disable();
  assert.equal(await auth.isEnabled(), false);
});
