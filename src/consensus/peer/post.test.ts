import assert from "node:assert/strict";
import { test } from "node:test";
import { textToBytes as bytes } from "../../common/base/index.ts";
import type { Reply } from "./http/call.ts";
import { type Local, UrlPicker } from "./local.ts";
import { checkPosted } from "./post.ts";
import { transportOptions } from "./testkit.ts";

test("only 204 is a success, and only a 403 that is believed stops the member", () => {
  for (const [status, body, ignoresForbidden, error, removals] of [
    [204, "", false, /^none$/, 0],
    [200, "", false, /^unexpected http status/, 0],
    [403, "", false, /permanently removed/, 1],
    [403, "", true, /^unexpected http status/, 0],
    [412, "cluster ID mismatch\n", false, /^cluster ID mismatch$/, 0],
    [412, "incompatible version\n", false, /^incompatible version$/, 0],
    [412, "other", false, /^unhandled error "other"/, 0],
  ] as const) {
    let removed = 0;
    const local = {
      ...transportOptions([], { ignoresForbidden, onRemoved: () => removed++ }),
      clusterId: 1n,
    };
    const reply: Reply = { status, statusText: "", body: bytes(body), field: () => undefined };
    assert.match(
      checkPosted(local as Local, { id: 2n, urls: new UrlPicker([]) }, reply) ?? "none",
      error,
    );
    assert.equal(removed, removals);
  }
});
