import { decodeEndpoint, HEARTBEATS_PER_TTL, lease } from "../../client/index.ts";
import { after, sleep, type Timer } from "../../timers/index.ts";
import { UnavailableError } from "../api/errors.ts";
import type { Entry } from "../api/keys.ts";
import type { Core } from "../core.ts";
import { read } from "../range.ts";

const ASK_MS = 1_000;
const RETRY_MS = 100;
/** Time for a heartbeat, and the write after it, on top of the pause between heartbeats. */
const SLACK_MS = 300;
/** The pause between questions leaves so much of a TTL for an election and for rounding. */
const ELECTION_MS = 3_500;

/**
 * Notices the death of an instance in time when the cluster cannot. A new leader gives every lease
 * its whole TTL again, so the key of a dead instance can stay for more than twice its TTL.
 *
 * The monitor asks for the remaining time of the lease, and remembers when the lease was to end. An
 * instance is dead after that time if it has missed a heartbeat while the cluster worked: its lease
 * ran down, or it did not write its record again after an election. So an outage of the cluster
 * alone never removes an instance.
 */
export class HeartbeatMonitor {
  isDead = false;
  readonly #core: Core;
  readonly #entry: Entry;
  readonly #onChange: () => void;
  readonly #stopping = new AbortController();
  /** The raft term in the instance's record. */
  #term: number;
  #expiresAt: number | undefined;
  /** The time by which the instance has to answer the latest election. */
  #due = { term: 0, at: 0 };
  #timer: Timer | undefined;

  constructor(core: Core, entry: Entry, onChange: () => void) {
    this.#core = core;
    this.#entry = entry;
    this.#onChange = onChange;
    this.#term = termIn(entry.bytes);
    // Other libraries do not answer elections. Their instances live as long as their keys.
    if (this.#term > 0 && entry.lease !== undefined) void this.#run();
  }

  stop(): void {
    this.#stopping.abort();
    this.#timer?.stop();
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      const pauseMs = await this.#look().catch((error) =>
        error instanceof UnavailableError ? RETRY_MS : ASK_MS,
      );
      await sleep(pauseMs, signal);
    }
  }

  /** Returns the time until the next look. */
  async #look(): Promise<number> {
    const limits = { signal: this.#stopping.signal, timeoutMs: ASK_MS };
    const { header, TTL, grantedTTL } = await this.#core.call(
      lease.timeToLive,
      { ID: this.#entry.lease },
      limits,
    );
    // The lease is gone. The watch reports that too, but may be waiting for a silent member.
    if (grantedTTL === 0) return this.#judge({ hasMissed: true }, ASK_MS);
    const [now, term, ttlMs] = [performance.now(), header?.raftTerm ?? 0, grantedTTL * 1_000];
    const heartbeatMs = ttlMs / HEARTBEATS_PER_TTL;
    const pauseMs = Math.max(heartbeatMs, ttlMs - 2 * heartbeatMs - ELECTION_MS);
    this.#expiresAt ??= now + ttlMs;
    if (term <= this.#term) {
      // Only a leader that is new, or has just stepped down, reports the whole TTL or more.
      if (TTL >= grantedTTL) return heartbeatMs;
      // TTL is rounded down to seconds.
      this.#expiresAt = now + TTL * 1_000 + 500;
      const hasMissed = ttlMs - (TTL + 1) * 1_000 > heartbeatMs;
      return this.#judge({ hasMissed }, hasMissed ? heartbeatMs : pauseMs);
    }
    if (term > this.#due.term) {
      // After a long outage, living instances need time to connect again.
      const wasLong = now > this.#expiresAt + ASK_MS;
      this.#due = { term, at: now + (wasLong ? ttlMs : heartbeatMs + SLACK_MS) };
    }
    if (now < this.#due.at) return this.#due.at - now;
    const [stored] = (await read(this.#core, { key: this.#entry.keyBytes }, limits)).kvs;
    if (stored !== undefined) this.#term = termIn(stored.value);
    return this.#judge({ hasMissed: this.#term < term }, heartbeatMs);
  }

  #judge({ hasMissed }: { hasMissed: boolean }, pauseMs: number): number {
    this.#timer?.stop();
    const leftMs = (this.#expiresAt ?? 0) - performance.now();
    if (!hasMissed) this.#set(false);
    else this.#timer = after(leftMs, () => this.#set(true)).unref();
    return pauseMs;
  }

  #set(isDead: boolean): void {
    if (isDead === this.isDead || this.#stopping.signal.aborted) return;
    this.isDead = isDead;
    this.#onChange();
  }
}

const termIn = (record: Uint8Array): number => decodeEndpoint(record)?.term ?? 0;
