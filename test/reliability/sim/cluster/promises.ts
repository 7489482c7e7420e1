import type { Member } from "../../../../src/consensus/member/index.ts";
import { MESSAGE_TYPE, type Message } from "../../../../src/wire/proto/index.ts";

/**
 * Votes and entries that a member has confirmed to others, and its own campaigns. They
 * must still be there after a power loss.
 */
export class Promises {
  #term = 0;
  /** The member that got the vote in that term; 0 for none. */
  #vote = 0n;
  /** Index up to which the leader of that term knows that this member has the entries. */
  #index = 0;

  /** Notes the promises in a message that leaves. */
  sent({ type, term, from, to, reject, index }: Message): void {
    if (reject || term < this.#term) return;
    if (type === MESSAGE_TYPE.voteResp) {
      this.#enter(term);
      this.#vote = to;
    } else if (type === MESSAGE_TYPE.vote) {
      // The log was written before the term, and the winner of that term may replace its end.
      this.#enter(term);
      this.#vote = from;
    } else if (type === MESSAGE_TYPE.appResp) {
      this.#enter(term);
      this.#index = Math.max(this.#index, index);
    }
  }

  #enter(term: number): void {
    if (term === this.#term) return;
    this.#term = term;
    this.#vote = 0n;
    this.#index = 0;
  }

  /** Returns the first promise that a restarted member has forgotten. */
  forgottenBy(member: Member): string | undefined {
    const { term, vote, lastIndex } = member.raftStatus();
    if (term < this.#term) return `term ${this.#term}, and knows of ${term}`;
    if (term > this.#term) return undefined;
    if (this.#vote !== 0n && vote !== this.#vote) {
      return `a vote for ${this.#vote.toString(16)}, and knows of one for ${vote.toString(16)}`;
    }
    if (lastIndex >= this.#index) return undefined;
    return `entry ${this.#index}, and its log ends at ${lastIndex}`;
  }
}
