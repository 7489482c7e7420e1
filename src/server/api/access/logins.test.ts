import assert from "node:assert/strict";
import { RPC } from "../../../wire/proto/index.ts";
import { ROOT, serverTest } from "../../../../test/reliability/sim/scripted/cluster.ts";

const { Auth } = RPC;

serverTest(
  "a log-in needs authentication, a user with a password, and that password",
  async ({ leader, enableAuth }) => {
    const longest = "x".repeat(72);
    await leader.call(Auth.UserAdd, { name: "machine", options: { noPassword: true } });
    await leader.call(Auth.UserAdd, { name: "long", password: longest });
    assert.equal(await leader.outcome(Auth.Authenticate, { name: "long" }), "authNotEnabled");
    await enableAuth();
    for (const [name, password, outcome] of [
      ["owner", "owner", "ok"],
      ["long", longest, "ok"],
      ["owner", "root", "authFailed"],
      ["owner", "", "authFailed"],
      ["n".repeat(300), "", "authFailed"],
      ["machine", "", "passwordNotUsed"],
    ] as const) {
      assert.equal(await leader.outcome(Auth.Authenticate, { name, password }), outcome, name);
    }
    const logged = leader.logged("invalid authentication was requested").map(({ user }) => user);
    assert.deepEqual(logged, ["owner", "owner", "n".repeat(256), "machine"]);
  },
);

serverTest("a password has at most 72 bytes", async ({ leader }) => {
  for (const password of ["x".repeat(73), "é".repeat(37)]) {
    assert.equal(await leader.outcome(Auth.UserAdd, { name: "a", password }), "passwordTooLong");
  }
});

serverTest(
  "a log-in fails if the password changes while it is checked",
  async ({ leader, enableAuth }) => {
    await enableAuth();
    leader.diskMs = () => 10;
    const login = leader.outcome(Auth.Authenticate, { name: "owner", password: "owner" });
    await leader.call(
      Auth.UserChangePassword,
      { name: "owner", hashedPassword: btoa("hash of new") },
      ROOT,
    );
    assert.equal(await login, "authFailed");
    await leader.call(Auth.Authenticate, { name: "owner", password: "new" });
  },
);
