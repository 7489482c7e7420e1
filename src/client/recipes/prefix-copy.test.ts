import assert from "node:assert/strict";
import { test } from "node:test";
import { CODE } from "../../wire/proto/index.ts";
import { StatusError } from "../core/index.ts";
import { fakeClient } from "../core/testkit.ts";
import { PrefixCopy } from "./prefix-copy.ts";

test("a refusal that repeats is one change", async (t) => {
  const thirdRead = Promise.withResolvers<void>();
  let [reads, changes] = [0, 0];
  const client = fakeClient({
    unary: () => {
      if (++reads === 3) thirdRead.resolve();
      throw new StatusError(CODE.permissionDenied, "permission denied");
    },
  });
  t.after(() => client.close());
  const copy = new PrefixCopy(client, [{ prefix: "a/" }], t.signal, () => changes++);
  await thirdRead.promise;
  assert.match(copy.failureOf({ prefix: "a/" })!.message, /permission denied/);
  assert.equal(changes, 1);
});
