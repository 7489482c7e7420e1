import { formatDuration } from "../../../common/base/index.ts";
import type { Context } from "./context.ts";
import type { Failure } from "./events.ts";

/** Pauses between rounds. To begin a timeline may cost a whole snapshot, and etcd stays etcd long. */
const PAUSE_MS = { first: 100, toContinue: 500, most: 10_000 };
/** `--once` gives up after so many rounds. */
const ROUNDS_MAX = 3;
/** In a mixed cluster, a member that sends its log has this time to come back. */
const RESTART_MS = 20_000;

/** What to do next. */
export type Move =
  | { readonly kind: "follow" | "copy"; readonly endpoint: string }
  | { readonly kind: "begin-timeline"; readonly reason: string }
  /** With `isForSnapshot`, the pause also ends when a snapshot is due. */
  | { readonly kind: "pause"; readonly untilMs: number; readonly isForSnapshot: boolean }
  | { readonly kind: "give-up"; readonly error: Error };

type Round =
  /** The members are asked for their log; `left` have not been asked yet. */
  | { kind: "asking"; left: number; readonly withoutLog: string[]; lost?: string }
  /** No member has sent its log. These may still give a snapshot. */
  | { readonly kind: "copying"; readonly endpoints: string[] }
  /** A member has sent its log, and the round ends with it. */
  | { readonly kind: "served" };

export interface Situation {
  /** Whether the backup has a timeline that a member's log could continue. */
  readonly hasLog: boolean;
  readonly isSnapshotDue: () => boolean;
}

/** Asks the members in turn: all for their log, and if none has one, for a snapshot. */
export class Rounds {
  readonly #context: Context;
  /** The next one to ask stands first. */
  readonly #endpoints: string[];
  /** The last failure of each endpoint, which the log has already. */
  readonly #failures = new Map<string, string>();
  #round: Round;
  /** Rounds without success in a row, and when a member last sent its log. */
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
   * While a member that is silent might have the log, snapshots are stored, but the backup keeps
   * the age limit of a log: it has less than it had.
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
    const pauseMs = Math.min(PAUSE_MS.first * 2 ** this.#count, mostMs);
    return { kind: "pause", untilMs: nowMs + pauseMs, isForSnapshot: false };
  }

  #newRound(): Round {
    return { kind: "asking", left: this.#endpoints.length, withoutLog: [] };
  }
}
