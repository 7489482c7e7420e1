import { randomInt } from "node:crypto";
import { crc32c } from "../../../common/base/index.ts";
import { lease, StatusError, type Unary } from "../../../client/core/index.ts";
import type { api } from "../../../wire/proto/index.ts";
import { type Problem, problemOf } from "./problem.ts";
import type { Session } from "./session.ts";

/**
 * The method that renews a lease, called as if it were unary. A member cannot tell that from a
 * stream with one request and one answer.
 */
const RENEW: Unary<api.LeaseKeepAliveRequest, api.LeaseKeepAliveResponse> = {
  ...lease.keepAlive,
  retry: "repeatable",
};

/**
 * The longest TTL that is stored exactly in a lease's id. The granted TTL cannot be used instead,
 * since a cluster raises a short TTL to its minimum, which is at most 75 s.
 */
const SHORT_SECONDS_MAX = 254;

export interface Granted {
  readonly id: bigint;
  readonly ttlSeconds: number;
}

/**
 * The leases made for `?ttl=` of one key. A key may also have a lease of a lock or of another
 * program, which must be neither renewed nor revoked. So the id of a lease says that it is ours,
 * and any member or agent can check that without keeping anything:
 *
 *   bits 39-62  random salt
 *   bits  8-38  low bits of the key's CRC-32C, begun with the salt
 *   bits  0-7   the TTL that was asked for, in seconds; 255 for a longer one
 */
export class KeyLease {
  readonly #session: Session;
  readonly #key: Uint8Array;

  constructor(session: Session, key: Uint8Array) {
    this.#session = session;
    this.#key = key;
  }

  /**
   * Grants a lease and calls `write`, which attaches the key to it. Revokes the lease if the write
   * has certainly failed.
   */
  async withNew<T>(ttlSeconds: number, write: (granted: Granted) => Promise<T>): Promise<T> {
    const granted = await this.#grant(ttlSeconds);
    try {
      return await write(granted);
    } catch (error) {
      // In an outage the lease is kept: the write may still arrive, and the client should not have
      // to wait for further calls.
      const { status } = error instanceof StatusError ? problemOf(error) : (error as Problem);
      if (status !== 503 && status !== 504) await this.release(granted.id);
      throw error;
    }
  }

  /**
   * Renews the key's lease if it is ours, has this TTL, and holds no other key. Otherwise, and if
   * it has expired, resolves with undefined.
   */
  async renew(id: bigint, ttlSeconds: number): Promise<Granted | undefined> {
    const found = await this.#inspect(id);
    if (found?.keys.length !== 1) return undefined;
    const short = Number(id & 0xffn);
    if ((short <= SHORT_SECONDS_MAX ? short : found.grantedTTL) !== ttlSeconds) return undefined;
    const { TTL } = await this.#session.call(RENEW, { ID: id });
    return TTL > 0 ? { id, ttlSeconds: TTL } : undefined;
  }

  /**
   * Revokes the former lease of the key, if `KeyLease` made it for this key and no key is attached
   * to it any more. Never rejects.
   */
  async release(id = 0n): Promise<void> {
    try {
      const found = await this.#inspect(id);
      if (found?.keys.length === 0) await this.#session.call(lease.revoke, { ID: id });
    } catch {
      // The error is ignored: the lease expires by itself, and the request has done its work.
    }
  }

  async #grant(ttlSeconds: number): Promise<Granted> {
    const asked = BigInt(Math.min(ttlSeconds, SHORT_SECONDS_MAX + 1));
    for (;;) {
      const ID = (this.#mark(randomInt(2 ** 24)) << 8n) | asked;
      try {
        const { TTL } = await this.#session.call(lease.grant, { ID, TTL: ttlSeconds });
        return { id: ID, ttlSeconds: TTL };
      } catch (error) {
        // A grant that was retried after a lost answer finds that its lease exists already. That
        // lease expires unused, and the loop tries a new id.
        if (!(error instanceof StatusError && error.is("leaseExist"))) throw error;
      }
    }
  }

  /** The TTL and the keys of a lease; undefined if the lease is not ours, or has expired. */
  async #inspect(id: bigint): Promise<api.LeaseTimeToLiveResponse | undefined> {
    if (id <= 0n || id >> 8n !== this.#mark(Number(id >> 39n))) return undefined;
    try {
      const found = await this.#session.call(lease.timeToLive, { ID: id, keys: true });
      return found.TTL < 0 ? undefined : found;
    } catch (error) {
      // Somebody has attached a key that the caller may not see.
      if (error instanceof StatusError && error.is("permissionDenied")) return undefined;
      throw error;
    }
  }

  #mark(salt: number): bigint {
    return (BigInt(salt) << 31n) | BigInt(crc32c(salt, this.#key) & 0x7fff_ffff);
  }
}
