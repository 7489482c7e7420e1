import { MESSAGE_TYPE, type Message } from "../../../wire/proto/index.ts";

/** How many later messages are compared with a message. */
const NEAR = 8;

/** Two appends are joined if their entries have no more bytes than this. */
const JOINED_BYTES_MAX = 256 * 1024;

/**
 * Removes messages that a later one to the same member replaces, and joins appends that follow one
 * another. In a pass of the loop, raft answers each message that arrived, but the other member
 * needs only the last acknowledgement. (etcd does the same with acknowledgements.)
 *
 * Raft is safe whatever is lost or delayed, and a joined append is one that the leader could have
 * sent: consecutive entries of its log in one term, with a commit index that it has reached.
 */
export function mergeMessages(messages: readonly Message[]): readonly Message[] {
  if (messages.length < 2) return messages;
  const kept: Message[] = [];
  for (let i = messages.length - 1; i >= 0; i--) add(kept, messages[i]!);
  return kept.toReversed();
}

/** Adds a message to the later ones. `kept` is in reverse order. */
function add(kept: Message[], m: Message): void {
  for (let at = kept.length - 1; at >= Math.max(0, kept.length - NEAR); at--) {
    const later = kept[at]!;
    if (later.to !== m.to || later.type !== m.type || later.term !== m.term) continue;
    if (covers(later, m)) return;
    if (continues(later, m)) {
      kept[at] = { ...m, entries: [...m.entries, ...later.entries], commit: later.commit };
      return;
    }
    break;
  }
  kept.push(m);
}

/** Whether `later` replaces `m`. Both have the same type, term and target. */
function covers(later: Message, m: Message): boolean {
  switch (m.type) {
    case MESSAGE_TYPE.app:
      return m.entries.length === 0 && later.index === m.index;
    case MESSAGE_TYPE.appResp:
      return !m.reject && !later.reject && later.index >= m.index;
    default:
      return false;
  }
}

/** Whether `later` continues the append `m`, and both are small. */
function continues(later: Message, m: Message): boolean {
  if (m.type !== MESSAGE_TYPE.app || later.logTerm !== m.term) return false;
  const last = m.entries.at(-1);
  if (last === undefined || last.index !== later.index || last.term !== later.logTerm) return false;
  return bytesOf(m) + bytesOf(later) <= JOINED_BYTES_MAX;
}

function bytesOf({ entries }: Message): number {
  let bytes = 0;
  for (const { data } of entries) bytes += data.length;
  return bytes;
}

/**
 * An equal acknowledgement is not sent again within this time, which is less than the interval of
 * heartbeats.
 */
const REPEAT_MS = 50;

/**
 * Suppresses repeated acknowledgements. Raft also acknowledges an append that has no entries and
 * only brings a new commit index, although the leader already knows the answer. If an
 * acknowledgement was lost, the leader asks again with a heartbeat, so a repetition must be sent
 * after a while.
 */
export class AckFilter {
  readonly #now: () => number;
  #to = 0n;
  #term = 0;
  #index = 0;
  #at = Number.NEGATIVE_INFINITY;

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Whether the message should be sent. Only repeated acknowledgements should not. */
  shouldSend(m: Message): boolean {
    if (m.type !== MESSAGE_TYPE.appResp) return true;
    if (m.reject) {
      this.#at = Number.NEGATIVE_INFINITY;
      return true;
    }
    const now = this.#now();
    const isSame = m.to === this.#to && m.term === this.#term && m.index === this.#index;
    if (isSame && now - this.#at < REPEAT_MS) return false;
    this.#to = m.to;
    this.#term = m.term;
    this.#index = m.index;
    this.#at = now;
    return true;
  }
}
