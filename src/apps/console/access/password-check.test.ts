import assert from "node:assert/strict";
import { test } from "node:test";
import { AUTHENTICATE, auth, StatusError } from "../../../client/core/index.ts";
import { fakeClient } from "../../../client/core/testkit.ts";
import { api, encodeMessage, type ErrorName, fail } from "../../../wire/proto/index.ts";
import { authStatus, PasswordCheck } from "./password-check.ts";

const refusal = (name: ErrorName) => new StatusError(fail(name).code, fail(name).message);

async function askRefusing(name: ErrorName): Promise<boolean> {
  const client = fakeClient({ unary: () => Promise.reject(refusal(name)) });
  return (await authStatus(client).finally(() => client.close())).enabled;
}

test("etcd before 3.7 shows that it has users by refusing a certificate that is not root's", async () => {
  for (const name of ["permissionDenied", "userEmpty", "userNotFound"] as const) {
    assert.equal(await askRefusing(name), true, name);
  }
  await assert.rejects(askRefusing("invalidAuthToken"), /invalid auth token/);
});

test("where only root may read the status, a refused read shows a change of passwords", async (t) => {
  let [logins, authRevision] = [0, 1];
  let isPasswordValid = true;
  let issuedAt = 0;
  const client = fakeClient({
    unary: (path) => {
      if (path === auth.status.path) throw refusal("permissionDenied");
      if (path !== AUTHENTICATE.path)
        throw refusal(issuedAt < authRevision ? "authOldRevision" : "permissionDenied");
      if (!isPasswordValid) throw refusal("authFailed");
      logins++;
      issuedAt = authRevision;
      return encodeMessage(api.AuthenticateResponse, { header: {}, token: "a.b.c" });
    },
  });
  t.after(() => client.close());
  const check = new PasswordCheck(client, "ann", "secret");
  assert.deepEqual([await check.run(), await check.run(), logins], [true, true, 1]);
  authRevision++;
  assert.deepEqual([await check.run(), logins], [true, 2]);
  authRevision++;
  isPasswordValid = false;
  await assert.rejects(check.run(), /authentication failed/);
  await assert.rejects(check.run(), /authentication failed/);
});

const statusAt = (authRevision: number): Uint8Array =>
  encodeMessage(api.AuthStatusResponse, { header: {}, enabled: true, authRevision });

interface Change {
  /** Whether the user has the role root afterwards. Without it, etcd before 3.7 gives no status. */
  readonly isRoot: boolean;
  /** The answer to a read of the status whose token was checked just before the change. */
  readonly overtaken?: Uint8Array | StatusError;
}

const CHANGES: Readonly<Record<string, Change>> = {
  "made anew, and has no role yet": { isRoot: false },
  "made anew during a check": { isRoot: true, overtaken: refusal("userNotFound") },
  "given the same password during a check": { isRoot: true, overtaken: statusAt(2) },
};

for (const [name, { isRoot, overtaken }] of Object.entries(CHANGES)) {
  test(`a simple token shows that its user was ${name}`, async (t) => {
    let authRevision = 1;
    const early: (Uint8Array | StatusError)[] = [];
    const answerTo = (path: string, token: unknown): Uint8Array | StatusError => {
      const valid = `simple.${authRevision}`;
      if (path === AUTHENTICATE.path) {
        return encodeMessage(api.AuthenticateResponse, { header: {}, token: valid });
      }
      if (token !== valid) return early.pop() ?? refusal("invalidAuthToken");
      return authRevision === 1 || isRoot ? statusAt(authRevision) : refusal("permissionDenied");
    };
    const client = fakeClient({
      unary: (path, _request, options) => {
        const answer = answerTo(path, options?.metadata?.["token"]);
        if (answer instanceof StatusError) throw answer;
        return answer;
      },
    });
    t.after(() => client.close());
    const check = new PasswordCheck(client, "ann", "secret");
    assert.equal(await check.run(), true);
    authRevision++;
    if (overtaken !== undefined) early.push(overtaken);
    await assert.rejects(check.run(), /was reset, or the user was deleted/);
    await assert.rejects(check.run(), /was reset, or the user was deleted/);
  });
}

test("a lost token ends no sign-in where only some members withhold the revision", async (t) => {
  const withheld = refusal("permissionDenied");
  const statuses = [withheld, statusAt(1), statusAt(1), refusal("invalidAuthToken"), withheld];
  const client = fakeClient({
    unary: (path) => {
      if (path === AUTHENTICATE.path) {
        return encodeMessage(api.AuthenticateResponse, { header: {}, token: "simple.1" });
      }
      const answer = path === auth.status.path ? statuses.shift()! : withheld;
      if (answer instanceof StatusError) throw answer;
      return answer;
    },
  });
  t.after(() => client.close());
  const check = new PasswordCheck(client, "ann", "secret");
  while (statuses.length > 0) assert.equal(await check.run(), true);
});
