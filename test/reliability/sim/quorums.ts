import type { Member } from "../../../src/consensus/member/index.ts";
import { confStateOf } from "../../../src/state/cluster/index.ts";
import { ENTRY_TYPE, MESSAGE_TYPE, type Message } from "../../../src/wire/proto/index.ts";

export interface QuorumsOptions {
  /** The number of entries with which the cluster was founded. */
  readonly founders: number;
  readonly say: (violation: string) => void;
}

/**
 * Checks the premises of raft's quorums. A broken one loses a write only after several further
 * faults, which few seeds have.
 *
 * 1. Raft's configuration is the one that the committed log gives at the member's position.
 * 2. A member that starts has at most one change of the members that it does not know to be
 *    committed. One that campaigns has at most one beyond its configuration (thesis §4.1).
 */
export class Quorums {
  readonly #options: QuorumsOptions;
  /** The member list after each committed change, in the order of the log. */
  readonly #changes: { readonly index: number; readonly members: string }[] = [];

  constructor(options: QuorumsOptions) {
    this.#options = options;
  }

  /** Checks a member that starts, and from then on its entries. */
  observe(name: string, member: Member): void {
    const known = Math.max(member.committedIndex, positionOf(member));
    this.#checkChangesAfter(known, `${name} starts`, member);
    this.#checkConfiguration(name, member);
    this.#observeEntries(name, member);
  }

  /** Checks a message that leaves a member. */
  sent(name: string, member: Member, m: Message): void {
    if (m.type === MESSAGE_TYPE.vote && member.raftStatus().softState.role === "candidate") {
      this.#checkChangesAfter(positionOf(member), `${name} campaigns`, member);
      this.#checkConfiguration(name, member);
    }
  }

  #observeEntries(name: string, member: Member): void {
    const { state } = member;
    const apply = state.apply.bind(state);
    const applyConfChange = state.applyConfChange.bind(state);
    state.apply = (entry, waiting) => {
      this.#checkConfiguration(name, member);
      return apply(entry, waiting);
    };
    state.applyConfChange = (entry, toRaft) =>
      applyConfChange(entry, (change) => {
        this.#checkConfiguration(name, member);
        if (entry.index > (this.#changes.at(-1)?.index ?? 0)) {
          const { voters, learners } = confStateOf(state.members.allKnown());
          this.#changes.push({ index: entry.index, members: describe(voters, learners) });
        }
        return toRaft(change);
      });
  }

  #checkConfiguration(name: string, member: Member): void {
    const { founders, say } = this.#options;
    const position = positionOf(member);
    // A founder counts all founders before it has applied their entries.
    if (position < founders) return;
    const { voters, learners } = member.raftStatus().configuration;
    const counted = describe(voters.incoming, learners);
    const logged = this.#changes.findLast(({ index }) => index <= position)?.members;
    if (counted !== logged) say(`at entry ${position} ${name} counts ${counted}, not ${logged}`);
  }

  #checkChangesAfter(index: number, what: string, { raftLog }: Member): void {
    const { founders, say } = this.#options;
    const changes: number[] = [];
    for (let at = Math.max(index, founders) + 1; at <= raftLog.lastIndex; at++) {
      if (raftLog.entry(at)!.type !== ENTRY_TYPE.normal) changes.push(at);
    }
    if (changes.length > 1) say(`${what} at entry ${index}, before the changes ${changes}`);
  }
}

/** The last entry in a member's state, or in the snapshot that is about to replace that state. */
function positionOf({ state, raftLog }: Member): number {
  return Math.max(state.appliedIndex, state.storedIndex, raftLog.firstIndex - 1);
}

function describe(voters: readonly bigint[], learners: readonly bigint[]): string {
  return `voters [${voters}] and learners [${learners}]`;
}
