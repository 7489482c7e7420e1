import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_BYTES } from "../../common/base/index.ts";
import { api, decodeMessage, REQUEST } from "../../wire/proto/index.ts";
import { NOTHING } from "./applied.ts";
import { Bench, ENABLE_AUTH } from "./testkit.ts";

test("a log-in gives a token only to a user with a password, while authentication is on", () => {
  const bench = new Bench();
  const logIn = (name: string, simpleToken: string): string => {
    const { error, message } = bench.send({ authenticate: { name, simpleToken } });
    return error ?? decodeMessage(api.AuthenticateResponse, message!).token;
  };
  assert.equal(logIn("root", "abc"), "authNotEnabled");
  bench.setUp(...ENABLE_AUTH, { authUserAdd: { name: "bot", options: { noPassword: true } } });
  assert.equal(logIn("root", "abc"), "abc.5");
  assert.equal(bench.state.auth.tokens.use("abc.5"), "root");
  assert.equal(logIn("root", ""), "", "a token without a random part could be guessed");
  assert.equal(logIn("bob", "abc"), "authFailed");
  assert.equal(logIn("bot", "abc"), "authFailed");
});

test("the reads of users and roles that etcd logs are skipped", () => {
  const { authStatus, authUserGet, authUserList, authRoleGet, authRoleList } = REQUEST;
  for (const field of [authStatus, authUserGet, authUserList, authRoleGet, authRoleList])
    assert.equal(new Bench().applyEncoded(field, EMPTY_BYTES), NOTHING);
});

test("a password in clear is no obstacle beside its hash, or for a user that exists", () => {
  const bench = new Bench();
  const ann = { name: "ann", password: "secret" };
  bench.setUp({ authUserAdd: { ...ann, hashedPassword: btoa("hash") } });
  assert.equal(bench.send({ authUserAdd: ann }).error, "userAlreadyExist");
});
