import type { api } from "../../../wire/proto/index.ts";
import type { Member } from "../../../consensus/member/index.ts";

/** With one span more, two neighbours are merged: old revisions have coarser times. */
const SPANS_MAX = 512;
/** A longer time between two samples means that the process did not run. */
const PAUSE_MS = 2000;

/** Revisions up to `last` that were written between two times of the member's clock. */
interface Span {
  readonly last: number;
  earliest: number;
  readonly latest: number;
}

export type TimedMember = Pick<Member, "now" | "hasLeader" | "caughtUp" | "spawn">;

/**
 * Remembers when revisions were written, which etcd's files do not say. It samples the store's
 * revision at intervals, so that a write costs nothing more.
 *
 * A member that was stopped, paused or cut off applies revisions long after they were written. Of
 * those revisions it only claims that they are younger than the revisions before them.
 */
export class RevisionTimes {
  readonly #member: TimedMember;
  readonly #revision: () => number;
  readonly #spans: Span[] = [];
  #state: "behind" | "catching up" | "current" = "catching up";
  #sampledAt = Number.NEGATIVE_INFINITY;

  constructor(member: TimedMember, revision: () => number) {
    this.#member = member;
    this.#revision = revision;
  }

  /** Call when the member has applied all writes of the cluster, first after its start. */
  caughtUp(): void {
    this.#sample();
    this.#state = "current";
  }

  /** Call when the member may have missed writes. */
  fellBehind(): void {
    if (this.#state === "current") this.#state = "behind";
  }

  /** Call several times a second. */
  tick(): void {
    this.#sample();
    if (this.#state === "behind" && this.#member.hasLeader) this.#member.spawn(this.#catchUp());
  }

  /** The ages of all revisions up to the current one, ascending by revision. */
  ages(): api.RevisionSpan[] {
    this.#sample();
    const now = this.#sampledAt;
    return this.#spans.map(({ last, earliest, latest }) => ({
      lastRevision: last,
      minAgeMs: Math.floor(now - latest),
      maxAgeMs: Number.isFinite(earliest) ? Math.floor(now - earliest) + 1 : 0,
    }));
  }

  async #catchUp(): Promise<void> {
    this.#state = "catching up";
    if ((await this.#member.caughtUp()) === undefined) this.caughtUp();
    else this.#state = "behind";
  }

  #sample(): void {
    const now = this.#member.now();
    if (!this.#member.hasLeader || now - this.#sampledAt > PAUSE_MS) this.fellBehind();
    const last = this.#revision();
    const previous = this.#spans.at(-1);
    if (last !== previous?.last) {
      const earliest = this.#state === "current" ? this.#sampledAt : previous?.earliest;
      this.#spans.push({ last, earliest: earliest ?? Number.NEGATIVE_INFINITY, latest: now });
      if (this.#spans.length > SPANS_MAX) this.#mergeClosest(now);
    }
    this.#sampledAt = now;
  }

  /** Merges the two neighbours whose bounds move least in relation to their age. */
  #mergeClosest(now: number): void {
    const spans = this.#spans;
    let best = 0;
    let leastError = Number.POSITIVE_INFINITY;
    for (let i = 0; i + 1 < spans.length; i++) {
      const older = spans[i]!;
      const newer = spans[i + 1]!;
      // Spans of one catching up share their earliest time, which a merge leaves as it is.
      const from = older.earliest === newer.earliest ? older.latest : older.earliest;
      const error = (newer.latest - from) / (now - newer.latest);
      if (error < leastError) [best, leastError] = [i, error];
    }
    spans[best + 1]!.earliest = spans[best]!.earliest;
    spans.splice(best, 1);
  }
}
