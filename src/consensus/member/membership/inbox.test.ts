import assert from "node:assert/strict";
import { test } from "node:test";
import { fail } from "../../../wire/proto/index.ts";
import type { Parts } from "../assemble.ts";
import { Inbox } from "./inbox.ts";

test("without a quorum a peer is told at once that nobody knows of a downgrade", async () => {
  let reads = 0;
  const leadership = { isBacked: false };
  const parts = {
    leadership,
    context: { state: { members: { downgrade: { enabled: true } } } },
    reads: { caughtUp: async () => void reads++ },
  };
  const ids = { clusterId: 1n, memberId: 2n };
  const inbox = new Inbox(ids, () => parts as unknown as Parts);
  const refused = { kind: "refused", failure: fail("unhealthy") };
  assert.deepEqual([await inbox.isDowngradeEnabled(), reads], [refused, 0]);
  leadership.isBacked = true;
  assert.deepEqual([await inbox.isDowngradeEnabled(), reads], [{ kind: "value", value: true }, 1]);
});
