import { formatDuration, backoffMs } from "../../../common/base/index.ts";
import type { Context } from "./context.ts";
import type { Failure } from "./events.ts";

/**
 * The pause between rounds doubles from `first`. It is at most `toContinue` while a timeline can be
 * continued. Otherwise it grows to `most`, because an attempt to begin a timeline may cost a whole
 * snapshot, and an etcd member will not start to send its log soon.
 */
const PAUSE_MS = { first: 100, toContinue: 500, most: 10_000 };
/** `--once` gives up after this many retries of a round. */
const ROUNDS_MAX = 3;
/**
 * In a cluster of quord and etcd, the backup waits this long for a member that sent its log to come
 * back, before it falls back to snapshots.
 */
const RESTART_MS = 20_000;

/** What to do next. */
export type Move =
  | { readonly kind: "follow" | "copy"; readonly endpoint: string }
  | { readonly kind: "begin-timeline"; readonly reason: string }
  /** A pause until `untilMs`. With `isForSnapshot`, it ends earlier if a snapshot becomes due. */
  | { readonly kind: "pause"; readonly untilMs: number; readonly isForSnapshot: boolean }
  | { readonly kind: "give-up"; readonly error: Error };

type Round =
  /**
   * The members are being asked for their log. `left` counts those that have not been asked yet.
   */
  | { kind: "asking"; left: number; readonly withoutLog: string[]; lost?: string }
  /** No member has sent its log. The members at `endpoints` may still give a snapshot. */
  | { readonly kind: "copying"; readonly endpoints: string[] }
  /** A member has sent its log. The round ends when the connection to that member ends. */
  | { readonly kind: "served" };

export interface Situation {
  /** Whether the backup has a timeline that a member's log could continue. */
  readonly hasLog: boolean;
  readonly isSnapshotDue: () => boolean;
}

/**
 * Chooses the next member. A round asks each member for its log, one after the other. If none sends
 * a log, the round asks for a snapshot.
 */
export class Rounds {
  readonly #context: Context;
  /** The first endpoint is the next one to ask. */
  readonly #endpoints: string[];
  /** The last failure of each endpoint, kept so that the same failure is not logged twice. */
  readonly #failures = new Map<string, string>();
  #round: Round;
  /**
   * `#count`: the rounds in a row that have failed. `#servedMs`: when a member last sent its log.
   */
  #count = 0;
  #servedMs: number;

  constructor(context: Context) {
    this.#context = context;
    this.#endpoints = [...context.settings.endpoints];
    this.#round = this.#newRound();
    this.#servedMs = context.nowMs;
  }

  next(situation: Situation): Move {
    const round = this.#round;
    const mostMs = situation.hasLog ? PAUSE_MS.toContinue : PAUSE_MS.most;
    if (round.kind === "served") return this.#backOff(mostMs);
    if (round.kind === "copying") {
      const endpoint = round.endpoints.shift();
      if (endpoint === undefined) return this.#backOff(PAUSE_MS.most);
      return situation.isSnapshotDue() ? { kind: "copy", endpoint } : this.awaitSnapshot();
    }
    if (round.left-- > 0) {
      this.#endpoints.push(this.#endpoints.shift()!);
      return { kind: "follow", endpoint: this.#endpoints.at(-1)! };
    }
    if (round.lost !== undefined) {
      this.#round = this.#newRound();
      return { kind: "begin-timeline", reason: round.lost };
    }
    if (!this.#fallsBackToSnapshots(round.withoutLog, situation)) return this.#backOff(mostMs);
    this.#round = { kind: "copying", endpoints: round.withoutLog };
    return this.next(situation);
  }

  /** Ends a round in which a snapshot was taken, or none was due. The next one looks for a log. */
  awaitSnapshot(): Move {
    this.#round = this.#newRound();
    if (!this.#context.settings.isOnce) this.#count = 0;
    return { kind: "pause", untilMs: this.#context.nowMs + PAUSE_MS.most, isForSnapshot: true };
  }

  served(): void {
    this.#round = { kind: "served" };
    if (!this.#context.settings.isOnce) this.#count = 0;
    this.#servedMs = this.#context.nowMs;
    this.#failures.clear();
  }

  failed(endpoint: string, { kind, text }: Failure): void {
    const { status, logger } = this.#context;
    if (status.mode === "following") status.mode = "searching";
    if (this.#round.kind === "asking" && kind === "log-lost") this.#round.lost = text;
    if (this.#round.kind === "asking" && kind === "no-log") this.#round.withoutLog.push(endpoint);
    if (kind === "no-log") return void this.#failures.delete(endpoint);
    status.problems.set("cluster", `${endpoint}: ${text}`);
    if (this.#failures.get(endpoint) !== text) {
      logger.warn("leaving a member", { endpoint, error: text });
    }
    this.#failures.set(endpoint, text);
  }

  /**
   * Whether to take snapshots without a log. If an unreachable member might still have the log,
   * snapshots are stored, but the mode does not change. The health check then keeps the short age
   * limit of a backup with a log, and so reports that the backup protects less than before.
   */
  #fallsBackToSnapshots(withoutLog: readonly string[], { hasLog }: Situation): boolean {
    const { status, settings, logger, nowMs } = this.#context;
    if (withoutLog.length === 0) return false;
    if (hasLog && withoutLog.length < this.#endpoints.length) {
      return settings.isOnce || nowMs >= this.#servedMs + RESTART_MS;
    }
    if (this.#failures.size === 0) status.problems.delete("cluster");
    if (status.mode === "snapshots") return true;
    status.mode = "snapshots";
    const what = "these servers do not send their log, as etcd does not";
    const every = settings.isOnce ? undefined : formatDuration(settings.snapshotIntervalMs);
    logger.warn(`${what}: the backup has snapshots, and nothing between them`, { every });
    return true;
  }

  #backOff(mostMs: number): Move {
    const { settings, nowMs } = this.#context;
    this.#round = this.#newRound();
    if (this.#count++ >= ROUNDS_MAX && settings.isOnce) {
      const reasons = [...this.#failures].map(([endpoint, text]) => `\n  ${endpoint}: ${text}`);
      const error = new Error(`no member could be backed up:${reasons.join("")}`);
      return { kind: "give-up", error };
    }
    const pauseMs = backoffMs({ firstMs: PAUSE_MS.first, maxMs: mostMs }, this.#count);
    return { kind: "pause", untilMs: nowMs + pauseMs, isForSnapshot: false };
  }

  #newRound(): Round {
    return { kind: "asking", left: this.#endpoints.length, withoutLog: [] };
  }
}
