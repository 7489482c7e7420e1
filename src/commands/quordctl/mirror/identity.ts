/** A cluster's id does not identify it: clusters with the same flags have the same id. */
import { copyBytes, crc32c, equalBytes } from "../../../common/base/index.ts";
import {
  type api,
  BUMP_MIN,
  RESTORED_REVISION_MIN,
  REVISIONS_PER_MS_MAX,
} from "../../../wire/proto/index.ts";
import { kv, lease } from "../../../client/core/index.ts";
import { type Side, unless } from "./side.ts";

const LEASE_SECONDS = 60;
/** No cluster is restored twice within this time. */
const CLUSTER_AGE_MS_MIN = 1000;

/** What the mirror has seen of the source's history, by which it recognizes the source. */
export class SeenHistory {
  #clusterId = 0n;
  #revision = 0;
  #newestPut: { key: Uint8Array; revision: number; valueHash: number } | undefined;
  /** When the mirror first reached this history, by the monotonic clock. */
  #sinceMs: number | undefined;
  /** When the mirror last lost the source. Undefined during a session. */
  #untilMs: number | undefined;

  /** Notes a stored pair, or the pair of an event. That of a deletion has version 0. */
  note({ key, value, modRevision: revision, version }: api.KeyValue): void {
    this.#revision = Math.max(this.#revision, revision);
    if (version === 0 || revision <= (this.#newestPut?.revision ?? 0)) return;
    this.#newestPut = { key: copyBytes(key), revision, valueHash: crc32c(0, value) };
  }

  /**
   * Goes on with the source at its present `revision`. If that is not the source that was seen,
   * resolves with the evidence. A restore that keeps the id, with a small bump that the user has
   * chosen, may leave none.
   */
  async continueWith(source: Side, revision: number): Promise<string | undefined> {
    const evidence = await this.#contradiction(source, revision);
    if (evidence !== undefined) this.#newestPut = undefined;
    if (evidence !== undefined || this.#sinceMs === undefined) this.#sinceMs = performance.now();
    this.#untilMs = undefined;
    this.#clusterId = source.clusterId;
    this.#revision = revision;
    return evidence;
  }

  noteEndOfSession(): void {
    this.#untilMs ??= performance.now();
  }

  async #contradiction(source: Side, revision: number): Promise<string | undefined> {
    const [was, is] = [this.#clusterId, source.clusterId];
    if (was && is && was !== is)
      return `its cluster id was ${was.toString(16)}, and is ${is.toString(16)}`;
    if (revision < this.#revision)
      return `its revision has gone back from ${this.#revision} to ${revision}`;
    if (await this.#hasJumped(source, revision))
      return `its revision has jumped from ${this.#revision} to ${revision}`;
    const put = this.#newestPut;
    if (put === undefined) return undefined;
    const request = { key: put.key, revision: put.revision };
    const answer = await unless("compacted", source.call(kv.range, request));
    if (answer === undefined) {
      const [present] = (await source.call(kv.range, { key: put.key, keysOnly: true })).kvs;
      const isOlder = present !== undefined && present.modRevision < put.revision;
      return isOlder ? `it lacks its write of revision ${put.revision}` : undefined;
    }
    const [pair] = answer.kvs;
    if (pair?.modRevision === put.revision && crc32c(0, pair.value) === put.valueHash)
      return undefined;
    return `its revision ${put.revision} holds another write than before`;
  }

  /**
   * Whether the step to `revision` is as large as that of a restore.
   *
   * A cluster that was itself restored began at the clock's revision, and so does the next one. The
   * step between them is small if the first was young. But it is at least the clock's advance while
   * the mirror knew the first, less that cluster's writes, for which half is allowed. A long outage
   * with as many writes differs from a restore only if its history is not compacted.
   */
  async #hasJumped(source: Side, revision: number): Promise<boolean> {
    if (this.#sinceMs === undefined) return false;
    const step = revision - this.#revision;
    // The bump counts from the snapshot's revision, which is behind the one that was seen.
    if (step > BUMP_MIN / 2) return true;
    if (this.#revision < RESTORED_REVISION_MIN) return false;
    const ageMs = Math.max(CLUSTER_AGE_MS_MIN, this.#untilMs! - this.#sinceMs);
    if (step < (ageMs * REVISIONS_PER_MS_MAX) / 2) return false;
    const request = { key: source.range.key, revision: this.#revision, countOnly: true };
    return (await unless("compacted", source.call(kv.range, request))) === undefined;
  }
}

/** Whether both sides are known to be the same keys of the same cluster, whatever their prefixes. */
export async function isOneStore(source: Side, destination: Side): Promise<boolean> {
  if (source.clusterId !== destination.clusterId) return false;
  const { endpoints } = source.client;
  if (destination.client.endpoints.some((endpoint) => endpoints.includes(endpoint))) return true;
  // Through a proxy with a namespace, one cluster shows different keys.
  const [pair] = (await source.call(kv.range, { ...source.range, limit: 1, keysOnly: true })).kvs;
  if (pair === undefined) return false;
  const request = { key: pair.key, keysOnly: true };
  const other = await unless("permissionDenied", destination.call(kv.range, request));
  if (other?.kvs[0]?.createRevision !== pair.createRevision) return false;
  // Two clusters may come from one snapshot. A new lease tells them apart, and changes no key.
  const { ID } = await destination.call(lease.grant, { TTL: LEASE_SECONDS });
  const { grantedTTL } = await source.call(lease.timeToLive, { ID });
  // If the revoke fails, the lease expires.
  await destination.call(lease.revoke, { ID }).catch(() => {});
  return grantedTTL > 0;
}

/** Whether all keys with the prefix of `inner` also have that of `outer`. */
export function covers(outer: Side, inner: Side): boolean {
  return equalBytes(inner.prefix.subarray(0, outer.prefix.length), outer.prefix);
}
