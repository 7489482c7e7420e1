import assert from "node:assert/strict";
import { test } from "node:test";
import { SimpleTokens, TOKENS_PER_USER_MAX } from "./simple-tokens.ts";

test("a token lives for its time to live after each use", () => {
  let now = 0;
  const tokens = new SimpleTokens({ tokenTtlMs: 5000, clock: () => now });
  const [used, unused] = [tokens.assign("u", "abc", 8), tokens.assign("u", "def", 9)];
  assert.deepEqual([used, tokens.entryOf(used)], ["abc.7", 8]);
  for (now of [4000, 8000, 13_000]) {
    tokens.expire();
    assert.equal(tokens.use(used), "u");
  }
  assert.equal(tokens.use(unused), undefined);
  now += 5001;
  assert.equal(tokens.use(used), undefined);
});

test("endless log-ins of a user end only tokens of that user that are not in use", () => {
  let now = 0;
  const tokens = new SimpleTokens({ tokenTtlMs: 5000, clock: () => now });
  const first = ["other", "u", "u"].map((user, i) => tokens.assign(user, "a", i + 1));
  now = 1000;
  tokens.use(first[1]!);
  for (let i = 1; i < TOKENS_PER_USER_MAX; i++) tokens.assign("u", "b", i);
  assert.deepEqual(
    first.map((token) => tokens.use(token)),
    ["other", "u", undefined],
  );
});

test("a text that is not a token names no entry", () => {
  const tokens = new SimpleTokens({ tokenTtlMs: 5000, clock: () => 0 });
  for (const text of ["", "abc", ".7", "abc.", "1a.7", "abc.7x"])
    assert.equal(tokens.entryOf(text), 0, text);
});

test("one call frees at most 2000 expired tokens, and the others can still be revoked", () => {
  let now = 0;
  const tokens = new SimpleTokens({ tokenTtlMs: 5000, clock: () => now });
  const all = Array.from({ length: 2001 }, (_, i) => tokens.assign("u", "a", i + 1));
  now = 5001;
  tokens.expire();
  // With the clock set back, only the tokens that were freed are invalid.
  now = 0;
  assert.deepEqual(
    all.filter((token) => tokens.use(token)),
    ["a.2000"],
  );
  tokens.revoke(() => true);
  assert.equal(tokens.use("a.2000"), undefined);
});

test("a token's time to live begins when its last holder releases it", () => {
  let now = 0;
  const tokens = new SimpleTokens({ tokenTtlMs: 5000, clock: () => now });
  const token = tokens.assign("u", "a", 1);
  for (const release of [tokens.hold(token)!, tokens.hold(token)!]) {
    now += 60_000;
    tokens.expire();
    release();
  }
  now += 5000;
  assert.equal(tokens.use(token), "u");
  now += 5001;
  assert.deepEqual([tokens.hold(token), tokens.use(token)], [undefined, undefined]);
});

test("a held token outlasts endless log-ins of its user, but not its revocation", () => {
  const tokens = new SimpleTokens({ tokenTtlMs: 5000, clock: () => 0 });
  const token = tokens.assign("u", "a", 1);
  const release = tokens.hold(token)!;
  for (let i = 0; i <= TOKENS_PER_USER_MAX; i++) tokens.assign("u", "b", i);
  tokens.revoke((user) => user === "other");
  assert.equal(tokens.use(token), "u");
  tokens.revoke((user) => user === "u");
  assert.equal(tokens.use(token), undefined);
  release();
  assert.equal(tokens.use(token), undefined);
});
