import {
  entryBytes,
  MESSAGE_TYPE,
  type Message,
  Writer,
  writeEntry,
  writeRaftMessage,
} from "../../wire/proto/index.ts";

// The two streams between members (etcd: rafthttp/msg_codec.go, msgappv2_codec.go). Numbers are
// u64, big-endian.
//
// message:  length ‖ raftpb.Message, repeated
// msgapp:   one byte, then
//   0  nothing: a heartbeat of the link
//   1  count ‖ count × (length ‖ raftpb.Entry) ‖ commit: entries that follow what came before
//   2  length ‖ raftpb.Message
// Both sides of msgapp remember term and index of the last entry, so type 1 frames omit them.

/** The two kinds of stream, as their paths name them. */
export type StreamKind = "message" | "msgapp";

/** The names of the streams in the log. */
export const STREAM_NAMES = { message: "stream Message", msgapp: "stream MsgApp v2" } as const;

export const FRAME = { heartbeat: 0, entries: 1, message: 2 } as const;

/**
 * The message that keeps an idle link alive: `raftpb.Message{type: MsgHeartbeat}` without a sender.
 */
const LINK_HEARTBEAT = Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 2, 8, MESSAGE_TYPE.heartbeat);

export interface Encoder {
  encode(w: Writer, m: Message): void;
  heartbeat(w: Writer): void;
}

/** `length ‖ message`. */
export function writeFramedMessage(w: Writer, m: Message): void {
  const start = w.length;
  writeUint64(w, 0);
  writeRaftMessage(w, m);
  const end = w.length;
  w.length = start;
  writeUint64(w, end - start - 8);
  w.length = end;
}

export class MessageEncoder implements Encoder {
  encode(w: Writer, m: Message): void {
    writeFramedMessage(w, m);
  }

  heartbeat(w: Writer): void {
    w.raw(LINK_HEARTBEAT);
  }
}

export class MsgAppEncoder implements Encoder {
  #term = 0;
  #index = 0;

  encode(w: Writer, m: Message): void {
    const follows = this.#index === m.index && this.#term === m.logTerm && m.logTerm === m.term;
    // The short frame has no room for a context.
    if (follows && m.context.length === 0) this.#encodeEntries(w, m);
    else this.#encodeMessage(w, m);
  }

  #encodeEntries(w: Writer, m: Message): void {
    const { entries } = m;
    writeByte(w, FRAME.entries);
    writeUint64(w, entries.length);
    for (const entry of entries) {
      writeUint64(w, entryBytes(entry));
      writeEntry(w, entry);
    }
    writeUint64(w, m.commit);
    this.#index += entries.length;
  }

  #encodeMessage(w: Writer, m: Message): void {
    writeByte(w, FRAME.message);
    writeFramedMessage(w, m);
    this.#term = m.term;
    this.#index = m.entries.at(-1)?.index ?? m.index;
  }

  heartbeat(w: Writer): void {
    writeByte(w, FRAME.heartbeat);
  }
}

function writeByte(w: Writer, value: number): void {
  w.reserve(1);
  w.bytes[w.length++] = value;
}

const TWO_32 = 2 ** 32;

function writeUint64(w: Writer, value: number): void {
  w.reserve(8);
  writeUint32(w, Math.floor(value / TWO_32));
  writeUint32(w, value >>> 0);
}

function writeUint32(w: Writer, value: number): void {
  const { bytes, length } = w;
  bytes[length] = value >>> 24;
  bytes[length + 1] = value >>> 16;
  bytes[length + 2] = value >>> 8;
  bytes[length + 3] = value;
  w.length = length + 4;
}
