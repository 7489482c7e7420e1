import assert from "node:assert/strict";
import { test } from "node:test";
import { FairQueue } from "../load/fair-queue.ts";
import { FakeCall } from "../testkit.ts";
import type { SignedTokenPort } from "./ports.ts";
import { VerifiedTokens } from "./verified-tokens.ts";

function fixture() {
  const checked: string[] = [];
  const expired = new Set<string>();
  const port: SignedTokenPort = {
    kind: "signed",
    sign: async ({ user }) => user,
    verify: async (token) => {
      const user = token.split(".")[0]!;
      checked.push(user);
      return { identity: { user, authRevision: 1 }, isValid: () => !expired.has(user) };
    },
  };
  const tokens = new VerifiedTokens(
    port,
    new FairQueue({ spawn: () => {}, nextTurn: async () => {} }),
  );
  const call = new FakeCall("");
  return { tokens, checked, expired, verify: (token: string) => tokens.verify(token, call) };
}

test("a signature is checked once, and the token holds until it expires", async () => {
  const { tokens, checked, expired, verify } = fixture();
  assert.equal(tokens.identityOf("a"), undefined);
  await Promise.all([verify("a"), verify("a")]);
  assert.deepEqual([tokens.identityOf("a")?.user, checked], ["a", ["a"]]);
  expired.add("a");
  assert.equal(tokens.identityOf("a"), undefined);
});

test("the latest 10,000 tokens are remembered", async () => {
  const { tokens, verify } = fixture();
  for (let i = 0; i <= 10_000; i++) await verify(`${i}`);
  assert.deepEqual([tokens.identityOf("0"), tokens.identityOf("1")?.user], [undefined, "1"]);
});

test("a user with many tokens does not displace the token of another", async () => {
  const { tokens, verify } = fixture();
  await verify("billing");
  for (let i = 0; i < 10_000; i++) await verify(`shop.${i}`);
  const users = ["billing", "shop.0", "shop.1"].map((token) => tokens.identityOf(token)?.user);
  assert.deepEqual(users, ["billing", undefined, "shop"]);
});
