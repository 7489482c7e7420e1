import { bytesToHex, crc32c } from "../../../../src/common/base/index.ts";
import type { Member } from "../../../../src/consensus/member/index.ts";
import type { EntryId } from "../../../../src/consensus/raft/types.ts";
import { MESSAGE_TYPE, type Message } from "../../../../src/wire/proto/index.ts";
import type { StoredLog } from "./stored-log.ts";

/** The term of the entries that add the founders. They are committed without a leader. */
export const FOUNDING_TERM = 1;

/** A point in the order of events, which is finer than the simulated time. */
export interface Moment {
  readonly serial: number;
  /** The highest commit index of any leader until then. */
  readonly committed: number;
}

/** What members have done in one term. The keys of type `bigint` are their ids. */
export class Term {
  /** One life of a member. */
  leader: Member | undefined;
  /** The highest index that the leader itself has committed. */
  committed = 0;
  /** The last entry that each candidate has named. */
  readonly campaigns = new Map<bigint, EntryId>();
  readonly votes = new Map<bigint, bigint>();
  /** By index, the terms of the entries that the leader has sent or named. */
  readonly offered = new Map<number, number>();
  /** By index, the checksums of the entries that were made in this term. */
  readonly checksums = new Map<number, number>();
  readonly acknowledged = new Map<bigint, number>();
  /** The serial of each member's latest answer to a heartbeat. */
  readonly heartbeats = new Map<bigint, number>();
}

/** What has happened in a cluster so far, as no single member can know it. */
export class Facts {
  /** What a power loss would leave of each member's log. */
  readonly logs = new Map<bigint, StoredLog>();
  /** The latest term that has had a leader. */
  ledTerm = 0;
  /** The serial at which any member has last applied a change of the members. */
  reconfigured = 0;
  /** For each member, the serial of its latest request for a read index that has an answer. */
  readonly answeredReads = new Map<bigint, number>();
  readonly #terms = new Map<number, Term>();
  /** By index, the terms of the committed entries. */
  readonly #committed: number[] = [0];
  /** By context, when each request for a read index was first sent. */
  readonly #asked = new Map<string, Moment>();
  #serial = 0;

  get lastCommitted(): EntryId {
    return { index: this.#committed.length - 1, term: this.#committed.at(-1)! };
  }

  isCommitted({ index, term }: EntryId): boolean {
    return term === FOUNDING_TERM || this.#committed[index] === term;
  }

  now(): Moment {
    return { serial: ++this.#serial, committed: this.lastCommitted.index };
  }

  term(term: number): Term {
    if (!this.#terms.has(term)) this.#terms.set(term, new Term());
    return this.#terms.get(term)!;
  }

  /** The terms that one life of a member has led. */
  ledBy(member: Member): Term[] {
    return [...this.#terms.values()].filter(({ leader }) => leader === member);
  }

  /** When the request for a read index was sent that this message answers. */
  askedAt(answer: Message): Moment {
    return this.#asked.get(contextOf(answer))!;
  }

  leads(member: Member, term: number): void {
    this.term(term).leader = member;
    this.ledTerm = Math.max(this.ledTerm, term);
  }

  /** Notes that the entries of a member's log are committed up to an index. */
  commits({ raftLog }: Member, index: number): void {
    for (let at = this.#committed.length; at <= index; at++)
      this.#committed.push(raftLog.term(at)!);
  }

  sent(m: Message): void {
    if (m.reject) return;
    const term = this.term(m.term);
    switch (m.type) {
      case MESSAGE_TYPE.vote:
        term.campaigns.set(m.from, { index: m.index, term: m.logTerm });
        term.votes.set(m.from, m.from);
        break;
      case MESSAGE_TYPE.voteResp:
        term.votes.set(m.from, m.to);
        break;
      case MESSAGE_TYPE.app:
        term.offered.set(m.index, m.logTerm);
        for (const entry of m.entries) {
          term.offered.set(entry.index, entry.term);
          this.term(entry.term).checksums.set(entry.index, crc32c(0, entry.data));
        }
        break;
      case MESSAGE_TYPE.snap:
        term.offered.set(m.snapshot!.meta.index, m.snapshot!.meta.term);
        break;
      case MESSAGE_TYPE.appResp:
        raise(term.acknowledged, m.from, m.index);
        break;
      case MESSAGE_TYPE.heartbeatResp:
        term.heartbeats.set(m.from, this.now().serial);
        break;
      case MESSAGE_TYPE.readIndex:
        if (!this.#asked.has(contextOf(m))) this.#asked.set(contextOf(m), this.now());
        break;
      case MESSAGE_TYPE.readIndexResp:
        raise(this.answeredReads, m.to, this.askedAt(m).serial);
    }
  }
}

function contextOf({ entries }: Message): string {
  return bytesToHex(entries[0]!.data);
}

function raise(values: Map<bigint, number>, id: bigint, value: number): void {
  values.set(id, Math.max(value, values.get(id) ?? 0));
}
