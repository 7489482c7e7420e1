import { createHash } from "node:crypto";
import { assert, type Slices } from "../../common/base/index.ts";
import type { Bucket, Db } from "../../storage/bolt/index.ts";
import type { State } from "../../state/apply/index.ts";

/**
 * A short text for each part of a state. After the same entry, all members have the same
 * fingerprint.
 */
export type Fingerprint = Readonly<Record<string, string>>;

/**
 * Computes the fingerprint of a state. The caller must ensure that reading `db` cannot throw
 * `PageMiss`, because the buckets are read without a retry.
 */
export function* fingerprintOf(state: State, db: Db): Slices<Fingerprint> {
  const { store, auth, members } = state;
  const kv = yield* store.hashKv(0);
  assert(typeof kv !== "string", "the current revision has a hash");
  const ids = members.allKnown().map(({ id }) => id.toString(16));
  return {
    revision: String(store.currentRevision),
    "compacted revision": String(store.compactedRevision),
    HashKV: String(kv.hash),
    // Only the ids of leases are compared, because their stored TTLs and checkpoints depend on the
    // flags of a member.
    leases: digestOf(db.bucket("lease"), { keysOnly: true }),
    users: digestOf(db.bucket("authUsers"), { keysOnly: false }),
    roles: digestOf(db.bucket("authRoles"), { keysOnly: false }),
    authentication: `${auth.isEnabled ? "on" : "off"} at its revision ${auth.revision}`,
    alarms: digestOf(db.bucket("alarm"), { keysOnly: true }),
    members: ids.join(" ") || "none",
  };
}

/** A phrase for each part that differs. */
export function differences(states: { replayed: Fingerprint; stored: Fingerprint }): string[] {
  const { replayed, stored } = states;
  return Object.keys(stored)
    .filter((part) => replayed[part] !== stored[part])
    .map((part) => `${part}: ${replayed[part]} by replay, ${stored[part]} in the snapshot`);
}

function digestOf(bucket: Bucket, { keysOnly }: { readonly keysOnly: boolean }): string {
  const hash = createHash("sha256");
  const cursor = bucket.cursor();
  let count = 0;
  for (let found = cursor.first(); found; found = cursor.next(), count++) {
    for (const bytes of keysOnly ? [cursor.key] : [cursor.key, cursor.value]) {
      hash.update(`${bytes.length}:`).update(bytes);
    }
  }
  return `${count} (digest ${hash.digest("hex").slice(0, 16)})`;
}
