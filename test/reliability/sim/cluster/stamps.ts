import type { Member } from "../../../../src/consensus/member/index.ts";
import type { State } from "../../../../src/state/apply/index.ts";
import { revisionAt } from "../../../../src/state/times/index.ts";
import { api, type Entry, InternalRequest } from "../../../../src/wire/proto/index.ts";

/**
 * Checks times and authors. The time of a revision must be one that the leader of its term has
 * read from its clock, however that clock jumps. Every member must have stored it.
 */
export class Stamps {
  readonly #say: (violation: string) => void;
  /** What the wall clock of each term's leader has shown. */
  readonly #readings = new Map<number, Set<number>>();
  /** The time and the user of each revision. Revisions 0 and 1 are never written. */
  readonly #logged = [0, 1].map(() => ({ timeMs: 0, user: "" }));

  constructor(say: (violation: string) => void) {
    this.#say = say;
  }

  /** A process has read its wall clock. */
  read(member: Member | undefined, timeMs: number): void {
    const status = member?.raftStatus();
    if (status?.softState.role !== "leader") return;
    this.#readings.set(status.term, (this.#readings.get(status.term) ?? new Set()).add(timeMs));
  }

  /** An entry has made a revision. */
  made(revision: number, { data, term }: Entry): void {
    const { timeMs, user } = new InternalRequest().decode(data);
    this.#logged[revision] = { timeMs, user };
    if (this.#readings.get(term)?.has(timeMs) === true) return;
    this.#say(`revision ${revision} has the time ${timeMs}, which is not from its leader's clock`);
  }

  /** Compares the log with what a member has stored for each revision that has a record. */
  async compare(name: string, { state, slicer }: Member): Promise<void> {
    let revision = 1;
    const step = (): boolean => {
      const records = state.store.scan(revision + 1);
      if (!records.next()) return false;
      const problem =
        this.#storedProblem(state, records.main) ?? this.#foundProblem(state, records.main);
      if (problem !== undefined) this.#say(`${name} ${problem}`);
      revision = records.main;
      return problem === undefined;
    };
    while (await slicer.retry(step));
  }

  #storedProblem({ times }: State, revision: number): string | undefined {
    const { timeMs, user } = this.#logged[revision]!;
    const origin = times.of(revision);
    const author = origin?.cause === api.CAUSE.LEASE_EXPIRED ? "" : user;
    if (origin?.timeMs === timeMs && origin.author === author) return undefined;
    return `has ${JSON.stringify(origin)} for revision ${revision}, not ${timeMs} by "${author}"`;
  }

  /** Searches for the time of a revision. */
  #foundProblem({ store, times }: State, revision: number): string | undefined {
    if (revision < store.compactedRevision) return undefined;
    const { timeMs } = this.#logged[revision]!;
    const expected = this.#logged.findLastIndex(
      (one, at) => at <= store.currentRevision && one.timeMs <= timeMs,
    );
    const moment = revisionAt(times, store, timeMs);
    if (moment.kind === "found" && moment.revision === expected) return undefined;
    return `finds ${JSON.stringify(moment)} at ${timeMs}, not revision ${expected}`;
  }
}
