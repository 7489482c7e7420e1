import assert from "node:assert/strict";
import { test } from "node:test";
import { StatusError } from "../../../client/core/index.ts";
import { fakeClient } from "../../../client/core/testkit.ts";
import { type ErrorName, fail } from "../../../wire/proto/index.ts";
import { authStatus } from "./password-check.ts";

async function askRefusing(name: ErrorName): Promise<boolean> {
  const { code, message } = fail(name);
  const client = fakeClient({ unary: () => Promise.reject(new StatusError(code, message)) });
  return (await authStatus(client).finally(() => client.close())).enabled;
}

test("etcd before 3.7 shows that it has users by refusing a certificate that is not root's", async () => {
  for (const name of ["permissionDenied", "userEmpty", "userNotFound"] as const) {
    assert.equal(await askRefusing(name), true, name);
  }
  await assert.rejects(askRefusing("invalidAuthToken"), /invalid auth token/);
});
