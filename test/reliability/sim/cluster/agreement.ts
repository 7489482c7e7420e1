import type { State } from "../../../../src/state/apply/index.ts";
import type { Member } from "../../../../src/consensus/member/index.ts";
import type { Entry } from "../../../../src/wire/proto/index.ts";
import type { Change, WatchMessage, Watched } from "../../../lib/history/index.ts";
import type { Site } from "../claims/claims.ts";
import { EntryHistory } from "../entry-history.ts";
import * as model from "../model.ts";
import { Quorums } from "../quorums.ts";
import { Stamps } from "./stamps.ts";

type Say = (violation: string) => void;

/**
 * Checks what all members must agree on: the entry at each index, the state after it, and the
 * leader of each term. A model computes the right state from the entries, once for all members.
 */
export class Agreement {
  readonly stamps: Stamps;
  readonly quorums: Quorums;
  readonly #say: Say;
  readonly entries = new EntryHistory();
  readonly #states: string[] = [];
  readonly #leaders = new Map<number, string>();
  readonly #model = new model.Model();
  readonly #told: WatchMessage[] = [];
  /** The same by the index of the entry. `at` is the earliest time at which a member applied it. */
  readonly #toldOf = new Map<number, { at: number }>();

  constructor(options: { founders: number; say: Say }) {
    this.#say = options.say;
    this.stamps = new Stamps(options.say);
    this.quorums = new Quorums(options);
  }

  /** Index of the last entry that any member has applied. */
  get lastIndex(): number {
    return this.entries.lastIndex;
  }

  get revision(): number {
    return this.#model.revision;
  }

  /** All changes of keys, in the form in which a watch receives them. */
  get watched(): Watched {
    return { by: "the log", key: "", end: "\uffff", from: 2, messages: this.#told };
  }

  /** Checks each entry that a member applies, and the state after it. */
  observe({ name, clock }: Site, member: Member): void {
    this.quorums.observe(name, member);
    const { state } = member;
    const apply = state.apply.bind(state);
    const applyConfChange = state.applyConfChange.bind(state);
    const from = state.storedIndex;
    let last = 0;
    const see = (entry: Entry) => {
      if (entry.index <= last) this.#say(`${name} applies entry ${entry.index} after ${last}`);
      last = entry.index;
      if (entry.index > from) this.#compareStates(name, entry.index - 1, state);
      this.#applied(name, entry, clock.present);
    };
    state.apply = (entry, waiting) => {
      see(entry);
      return apply(entry, waiting);
    };
    state.applyConfChange = (entry, toRaft) => {
      see(entry);
      return applyConfChange(entry, toRaft);
    };
  }

  leads(name: string, term: number): void {
    const known = this.#leaders.get(term);
    if (known === undefined) this.#leaders.set(term, name);
    else if (known !== name) this.#say(`${known} and ${name} both lead in term ${term}`);
  }

  #compareStates(name: string, index: number, of: State): void {
    const { store, lessor, alarms, members, auth } = of;
    const state =
      `revision ${store.currentRevision}, compacted at ${Math.max(0, store.compactedRevision)}, ` +
      `${lessor.size} leases, no space ${alarms.hasNoSpace}, corrupt ${alarms.hasCorrupt}, ` +
      `authentication ${auth.isEnabled} at revision ${auth.revision}, ` +
      `cluster ${members.version}, downgrade ${members.downgrade.target}, ` +
      `members ${members.allKnown().map(({ id, isLearner }) => (isLearner ? `(${id})` : id))}`;
    if (alarms.hasCorrupt) this.#say(`an alarm says that a member is corrupt, after ${index}`);
    const known = this.#states[index];
    if (known === undefined) this.#states[index] = state;
    else if (known !== state) this.#say(`after entry ${index} ${name} has ${state}, not ${known}`);
  }

  #applied(name: string, entry: Entry, at: number): void {
    const isNew = this.entries.applied(entry, (what) => this.#say(`${name}: ${what}`));
    if (isNew) return this.#tell(entry, at);
    // The member that came first may have been blocked, and so have been later than this one.
    const told = this.#toldOf.get(entry.index);
    if (told !== undefined) told.at = Math.min(told.at, at);
  }

  /** The changes that a watch must receive for an entry. */
  #tell(entry: Entry, appliedAt: number): void {
    const before = this.#model.revision;
    this.#model.apply(entry);
    if (this.#model.revision === before) return;
    this.stamps.made(this.#model.revision, entry);
    const changes: Change[] = [];
    for (let at = this.#model.history.length - 1; at >= 0; at--) {
      const change = this.#model.history[at]!;
      if (change.main <= before) break;
      changes.unshift(asWatched(change));
    }
    const told = { at: appliedAt, changes };
    this.#told.push(told);
    this.#toldOf.set(entry.index, told);
  }
}

function asWatched({ main, key, pair }: model.Change): Change {
  if (pair === undefined) return { revision: main, key, pair: undefined };
  const { create, mod, version, value, lease } = pair;
  return {
    revision: main,
    key,
    pair: {
      key,
      value,
      modRevision: mod,
      createRevision: create,
      version,
      ...(lease !== 0n && { lease: lease.toString(16) }),
    },
  };
}
