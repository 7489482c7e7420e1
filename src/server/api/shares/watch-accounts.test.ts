import assert from "node:assert/strict";
import { test } from "node:test";
import type { Caller } from "../../../wire/grpc/index.ts";
import { fail } from "../../../wire/proto/index.ts";
import type { MemoryShares } from "./memory-shares.ts";
import { type WatchAccount, WatchAccounts } from "./watch-accounts.ts";

test("with any amount of memory, watches are refused before a Map of V8 is full", () => {
  const endless = {
    holders: { track: () => {}, of: () => "host a" },
    held: { add: () => {} },
    memory: { hasReached: () => false, admits: () => true },
    isExceeded: () => false,
  } as unknown as MemoryShares;
  const account = new WatchAccounts(endless).open({} as Caller) as WatchAccount;
  for (let count = 1; count < 2 ** 23; count++) account.add(1);
  assert.equal(account.refusal(), undefined);
  account.add(1);
  assert.deepEqual(account.refusal(), fail("tooManyRequests"));
});
