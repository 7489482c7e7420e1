import assert from "node:assert/strict";
import { test } from "node:test";
import { StatusError } from "../../client/core/index.ts";
import { fakeClient } from "../../client/core/testkit.ts";
import { CODE } from "../../wire/proto/index.ts";
import { About } from "./about.ts";
import { NO_USERS } from "./access/connection.ts";

test("one person's refused credentials do not turn etcd into quord for all others", async () => {
  const about = new About();
  for (const error of [new StatusError(CODE.unimplemented, "unknown service"), NO_USERS]) {
    const client = fakeClient({ unary: () => Promise.reject(error) });
    const { server } = await about.server(client).finally(() => client.close());
    assert.equal(server, "etcd", error.message);
  }
});
