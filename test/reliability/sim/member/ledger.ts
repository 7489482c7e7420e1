import { equalBytes } from "../../../../src/common/base/index.ts";
import type { Member } from "../../../../src/consensus/member/index.ts";
import { type Entry, InternalRequest } from "../../../../src/wire/proto/index.ts";
import { EntryHistory } from "../entry-history.ts";
import { Model } from "../model.ts";
import { FreshReplay } from "./fresh-replay.ts";

/** A promise that a member has broken. */
export class Broken extends Error {}

/** The reply that a client got. */
export interface Answered {
  readonly index: number;
  readonly field: number;
  readonly request: Uint8Array;
  readonly answer: string;
}

/**
 * Everything that the processes of a member have applied and promised so far. The next process must
 * have the same entries, and every reply must equal that of the model.
 */
export class Ledger {
  readonly model = new Model();
  /** The first broken promise. */
  broken: Broken | undefined;
  /** Number of processes so far. */
  lives = 0;
  /** The last entry that was acknowledged to a client. */
  lastPromised = 0;
  #entries = new EntryHistory();
  readonly #promises: Answered[] = [];
  /** Answers of the model, by entry, and the number of promises compared with them. */
  readonly #answers: string[] = [];
  #compared = 0;
  #replay: FreshReplay | undefined;

  /** Index of the last entry that any process has applied. */
  get lastIndex(): number {
    return this.#entries.lastIndex;
  }

  /** Number of answered requests. */
  get promises(): number {
    return this.#promises.length;
  }

  /** A copy that can be continued independently. */
  fork(): Ledger {
    const ledger = new Ledger();
    ledger.lives = this.lives;
    ledger.lastPromised = this.lastPromised;
    ledger.#entries = this.#entries.fork();
    ledger.#promises.push(...this.#promises);
    return ledger;
  }

  /** Records each entry that this process applies. */
  observe({ state }: Member): void {
    const apply = state.apply.bind(state);
    const applyConfChange = state.applyConfChange.bind(state);
    state.apply = (entry, waiting) => {
      this.#applied(entry);
      return apply(entry, waiting);
    };
    state.applyConfChange = (entry, toRaft) => {
      this.#applied(entry);
      return applyConfChange(entry, toRaft);
    };
  }

  /** Records a reply to a client. */
  promise(answered: Answered): void {
    this.#promises.push(answered);
    this.lastPromised = answered.index;
  }

  /** Applies the remaining entries to the model, and compares its answers with the replies. */
  settle(): void {
    for (const entry of this.#entries.after(this.#answers.length)) {
      this.#answers.push(this.model.apply(entry));
    }
    for (; this.#compared < this.#promises.length; this.#compared++) {
      this.#compare(this.#promises[this.#compared]!);
    }
  }

  /** A replay of all entries. */
  replay(): FreshReplay {
    this.#replay ??= new FreshReplay();
    const { appliedIndex } = this.#replay.state;
    for (const entry of this.#entries.after(appliedIndex)) this.#replay.apply(entry);
    return this.#replay;
  }

  break(what: string): never {
    this.broken ??= new Broken(what);
    throw this.broken;
  }

  #compare({ index, field, request, answer }: Answered): void {
    const found = new InternalRequest().decode(this.#entries.at(index).data);
    if (found.field !== field || !equalBytes(found.body.rest(), request)) {
      this.break(`entry ${index} is not what its proposer was answered for`);
    }
    const right = this.#answers[index - 1];
    if (right !== answer) this.break(`entry ${index} was answered "${answer}", not "${right}"`);
  }

  #applied(entry: Entry): void {
    this.#entries.applied(entry, (what) => this.break(what));
  }
}
