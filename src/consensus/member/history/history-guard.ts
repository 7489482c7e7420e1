import { concatBytes, DamageError } from "../../../common/base/index.ts";
import type { State } from "../../../state/apply/index.ts";
import {
  ENTRY_TYPE,
  MESSAGE_TYPE,
  type Message,
  message,
  NONE,
  type RawNode,
} from "../../raft/index.ts";
import { CONTEXT_BYTES, contextBytes } from "../reads/linearizable-reads.ts";
import {
  contradictionInAppend,
  contradictionInRead,
  contradictionInSnapshot,
  contradictionInState,
  type OwnLog,
} from "./contradiction.ts";
import { decodeMark, encodeMark, MARK_BYTES, type Mark, markUpTo } from "./marks.ts";

/** Follows the mark in a request for a read index for which no client waits. */
const WITHOUT_READER = Uint8Array.of(0);

export interface HistoryGuardOptions {
  readonly memberId: bigint;
  readonly node: Pick<RawNode, "log" | "status" | "restoringIndex">;
  readonly state: State;
  readonly nextId: () => bigint;
  readonly send: (m: Message) => void;
}

/**
 * Stands between raft and the other members, and ends this member when it has proof that its
 * history is not the leader's. That happens after voters have gone back to older copies of their
 * data, which raft assumes they never do. A member judges only itself.
 */
export class HistoryGuard {
  readonly #options: HistoryGuardOptions;
  /** An early entry of the last term that this member has led. It outlasts compactions. */
  #termStart: Mark = { index: 0, term: 0, checksum: 0 };
  #hasAskedInTick = false;

  constructor(options: HistoryGuardOptions) {
    this.#options = options;
  }

  tick(): void {
    this.#hasAskedInTick = false;
  }

  /** Returns what raft may step for a message of another member, if anything. Throws DamageError. */
  admit(m: Message): Message | undefined {
    if (m.type === MESSAGE_TYPE.readIndexResp) return this.#admitRead(m);
    if (m.type !== MESSAGE_TYPE.app && m.type !== MESSAGE_TYPE.heartbeat) return m;
    const { node } = this.#options;
    const { term, softState } = node.status();
    if (m.term < term && softState.lead === NONE) {
      // Raft's answer would depose this leader, and another history could win the election.
      this.#ask(m.from);
      return undefined;
    }
    if (!this.#wouldFollow(m)) return m;
    if (m.type === MESSAGE_TYPE.app) return this.#unless(contradictionInAppend(this.#own, m), m);
    // A heartbeat commits only entries that this member has acknowledged.
    if (m.commit > node.log.lastIndex) throw lostEntries(m.commit, node.log.lastIndex);
    // A lower commit index proves nothing, because the heartbeat may be old.
    if (m.commit < this.#own.committed) this.#ask(m.from);
    return m;
  }

  /** Whether raft may step a snapshot that has this state. Throws DamageError and PageMiss. */
  admitsSnapshot(m: Message, received: State): boolean {
    const { state } = this.#options;
    if (!this.#wouldFollow(m)) return true;
    const found = contradictionInSnapshot(this.#own, m) ?? contradictionInState(state, received);
    return this.#unless(found, m) !== undefined;
  }

  /** Adds a mark to a message that this member sends, if its receiver or its answer needs one. */
  marked(m: Message): Message {
    const { memberId } = this.#options;
    if (m.type === MESSAGE_TYPE.readIndex) {
      const id = m.entries[0]?.data;
      const isUnmarked = m.from === memberId && id?.length === CONTEXT_BYTES;
      return isUnmarked ? withData(m, concatBytes([id, this.#committedMark()])) : m;
    }
    const mark = this.#leaderMark(m);
    return mark === undefined ? m : { ...m, context: encodeMark(mark) };
  }

  /**
   * Whether heartbeats must confirm this leader before it answers a request for a read index. The
   * asker's guard judges the answer even if its term is older, and takes it as confirmed. So a
   * deposed leader would stop a sound member that has committed more since. That cannot happen if
   * this leader has committed the asker's last committed entry too. etcd sends no mark.
   */
  needsConfirmation(request: Message): boolean {
    const asked = askedIn(request);
    if (asked === undefined) return false;
    const { log } = this.#options.node;
    const isShared = asked.index <= log.committed && log.term(asked.index) === asked.term;
    return !isShared || !hasReader(request);
  }

  /** A follower that keeps up has compared its log already, so its messages get no mark. */
  #leaderMark(m: Message): Mark | undefined {
    const { node } = this.#options;
    const { term, lastIndex, progress } = node.status();
    const follower = progress.get(m.to);
    if (follower === undefined || m.term !== term) return undefined;
    if (this.#termStart.term !== term) this.#termStart = { index: lastIndex, term, checksum: 0 };
    if (m.type === MESSAGE_TYPE.snap) return this.#termStart;
    if (m.type === MESSAGE_TYPE.app) {
      return follower.state === "probe" ? markUpTo(node.log, m.index) : undefined;
    }
    const asked = m.type === MESSAGE_TYPE.readIndexResp ? askedIn(m) : undefined;
    if (asked === undefined || asked.index <= follower.match) return undefined;
    return markUpTo(node.log, Math.min(asked.index, m.index));
  }

  /** Asks for a read index, which is the one message of a leader that is known to be fresh. */
  #ask(leader: bigint): void {
    if (this.#hasAskedInTick) return;
    this.#hasAskedInTick = true;
    const { memberId, nextId, send } = this.#options;
    const data = concatBytes([contextBytes(nextId()), this.#committedMark(), WITHOUT_READER]);
    send(withData(message({ type: MESSAGE_TYPE.readIndex, from: memberId, to: leader }), data));
  }

  #admitRead(m: Message): Message | undefined {
    const { node } = this.#options;
    const asked = askedIn(m);
    if (asked === undefined) return m;
    if (this.#unless(contradictionInRead(this.#own, m, asked), m) === undefined) return undefined;
    // Nothing speaks against this leader, so raft may now answer the heartbeat that it was denied.
    const { from, to, term } = m;
    if (term < node.status().term) return message({ type: MESSAGE_TYPE.heartbeat, from, to, term });
    // A later leader vouches for what this member has applied only by an entry after it, which must
    // arrive in an append. The reader will ask again.
    if (!hasReader(m) || (term > asked.term && m.index <= asked.index)) return undefined;
    return withData(m, m.entries[0]!.data.subarray(0, CONTEXT_BYTES));
  }

  #committedMark(): Uint8Array {
    const { log, committed } = this.#own;
    return encodeMark({ index: committed, term: log.term(committed)!, checksum: 0 });
  }

  /** After a crash, the page file often has entries whose commit the log has not recorded. */
  get #own(): OwnLog {
    const { node, state } = this.#options;
    const { log } = node;
    return { log, committed: Math.max(log.committed, Math.min(state.storedIndex, log.lastIndex)) };
  }

  #wouldFollow(m: Message): boolean {
    const { term, softState } = this.#options.node.status();
    return m.term > term || (m.term === term && softState.role !== "leader");
  }

  /**
   * Returns the message, unless there is a contradiction. That ends this member, except if the
   * sender is removed or may soon be: `--force-new-cluster` leaves its history on purpose.
   */
  #unless(contradiction: string | undefined, m: Message): Message | undefined {
    if (contradiction === undefined) return m;
    const { node, state } = this.#options;
    if (state.members.isRemoved(m.from)) return undefined;
    if (node.restoringIndex > 0 || node.log.hasUnappliedConfChange()) return undefined;
    throw new DamageError(
      "history",
      `${contradiction}, so some voter has run on an older copy of its data. ` +
        "This member may hold the only copy of newer writes",
    );
  }
}

/** The mark that the asker has put into a request for a read index. The answer has it too. */
function askedIn({ entries: [entry] }: Message): Mark | undefined {
  return entry && decodeMark(entry.data.subarray(CONTEXT_BYTES, CONTEXT_BYTES + MARK_BYTES));
}

/** Whether a client waits for this marked request or answer. */
function hasReader({ entries: [entry] }: Message): boolean {
  return entry?.data.length === CONTEXT_BYTES + MARK_BYTES;
}

function withData(m: Message, data: Uint8Array): Message {
  return { ...m, entries: [{ term: 0, index: 0, type: ENTRY_TYPE.normal, data }] };
}

function lostEntries(commit: number, lastIndex: number): DamageError {
  return new DamageError(
    "log",
    "the log has lost entries that this member had acknowledged, as an older copy would: " +
      // Runbooks search for etcd's words.
      `tocommit(${commit}) is out of range [lastIndex(${lastIndex})]`,
  );
}
