import { viewBytes } from "../../common/base/index.ts";
import {
  DNSSEC_OK,
  FLAG,
  HEADER_BYTES,
  LABEL_BYTES_MAX,
  NAME_BYTES_MAX,
  type Octets,
  POINTER,
  QUESTION_TAIL_BYTES,
  RECORD_HEAD_BYTES,
  TYPE,
  u16At,
} from "./message.ts";

export interface Question {
  /** The name from left to right, with ASCII letters in lower case. A label may contain a dot. */
  readonly labels: readonly Octets[];
  readonly type: number;
  readonly class: number;
  /**
   * The question as it was sent: a view of the message. The answer repeats it, because resolvers
   * check that the case of its letters is unchanged.
   */
  readonly bytes: Uint8Array;
}

/** What the OPT record of a query says (RFC 6891 §6.1). Its options are ignored. */
interface Edns {
  readonly version: number;
  /** The longest datagram that the client takes. */
  readonly udpBytes: number;
  readonly isDnssecOk: boolean;
}

/** A query, or as much of a faulty one as the response has to repeat. */
export type Query = {
  readonly id: number;
  readonly flags: number;
  readonly edns: Edns | undefined;
} & (
  | { readonly problem: undefined; readonly question: Question }
  | { readonly problem: "FORMERR" | "NOTIMP" | "BADVERS"; readonly question: Question | undefined }
);

/**
 * Decodes untrusted bytes, in time linear in their length. Returns undefined if the message must
 * get no response: it has no header, or it is itself a response. Two servers that answered
 * responses would do so for ever.
 */
export function decodeQuery(message: Uint8Array): Query | undefined {
  if (message.length < HEADER_BYTES) return undefined;
  const id = u16At(message, 0);
  const flags = u16At(message, 2);
  if ((flags & FLAG.response) !== 0) return undefined;
  const question = u16At(message, 4) === 1 ? readQuestion(message) : undefined;
  const { edns, isWellFormed } = readSections(message);
  if ((flags & FLAG.opcode) !== 0) return { id, flags, edns, question, problem: "NOTIMP" };
  if (edns !== undefined && edns.version > 0) {
    return { id, flags, edns, question, problem: "BADVERS" };
  }
  if (question === undefined || !isWellFormed) {
    return { id, flags, edns, question, problem: "FORMERR" };
  }
  return { id, flags, edns, question, problem: undefined };
}

/**
 * Reads the first question of a message; undefined if it is malformed. A compression pointer counts
 * as malformed, because the message has no earlier name that it could point to.
 */
export function readQuestion(message: Uint8Array): Question | undefined {
  const labels: Octets[] = [];
  let at = HEADER_BYTES;
  for (let length = message[at++]; length !== 0; length = message[at++]) {
    if (length === undefined || length > LABEL_BYTES_MAX) return undefined;
    if (at + length >= Math.min(message.length, HEADER_BYTES + NAME_BYTES_MAX)) return undefined;
    labels.push(lowerCase(message, at, at + length));
    at += length;
  }
  if (at + QUESTION_TAIL_BYTES > message.length) return undefined;
  const bytes = viewBytes(message, HEADER_BYTES, at + QUESTION_TAIL_BYTES - HEADER_BYTES);
  return { labels, type: u16At(message, at), class: u16At(message, at + 2), bytes };
}

/** Only ASCII letters have a case (RFC 4343 §3). */
function lowerCase(message: Uint8Array, start: number, end: number): Octets {
  let label = "";
  for (let at = start; at < end; at++) {
    const byte = message[at]!;
    label += String.fromCharCode(byte >= 0x41 && byte <= 0x5a ? byte | 0x20 : byte);
  }
  return label;
}

/**
 * Walks over all sections to find the OPT record. At most one is allowed, and only in the
 * additional section.
 */
function readSections(message: Uint8Array): { edns: Edns | undefined; isWellFormed: boolean } {
  let at = HEADER_BYTES;
  for (let left = u16At(message, 4); left > 0 && at <= message.length; left--) {
    at = endOfName(message, at) + QUESTION_TAIL_BYTES;
  }
  const additionals = u16At(message, 10);
  let edns: Edns | undefined;
  for (let left = u16At(message, 6) + u16At(message, 8) + additionals; left > 0; left--) {
    const head = endOfName(message, at);
    const data = head + RECORD_HEAD_BYTES;
    if (data > message.length) return { edns, isWellFormed: false };
    const end = data + u16At(message, data - 2);
    if (u16At(message, head) === TYPE.OPT) {
      const isInPlace = edns === undefined && left <= additionals && message[at] === 0;
      edns = readEdns(message, head);
      if (!isInPlace || !areOptions(message, data, end)) return { edns, isWellFormed: false };
    }
    at = end;
  }
  return { edns, isWellFormed: at <= message.length };
}

/**
 * The offset after a name, without following pointers. For a malformed name, the result lies beyond
 * the message.
 */
export function endOfName(message: Uint8Array, start: number): number {
  for (let at = start; at < message.length; at += 1 + message[at]!) {
    const length = message[at]!;
    if (length === 0) return at + 1;
    if (length >= POINTER >> 8) return at + 2;
    if (length > LABEL_BYTES_MAX) break;
  }
  return message.length + 1;
}

function readEdns(message: Uint8Array, head: number): Edns {
  return {
    udpBytes: u16At(message, head + 2),
    version: message[head + 5]!,
    isDnssecOk: (u16At(message, head + 6) & DNSSEC_OK) !== 0,
  };
}

/** Whether the bytes are whole options: u16 code, u16 length, data. */
function areOptions(message: Uint8Array, start: number, end: number): boolean {
  if (end > message.length) return false;
  let at = start;
  while (at + 4 <= end) at += 4 + u16At(message, at + 2);
  return at === end;
}
