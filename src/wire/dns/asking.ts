/** The client's side: the query that it sends, and what it reads from the response. */
import {
  CLASS,
  CODE,
  FLAG,
  HEADER_BYTES,
  LABEL_BYTES_MAX,
  NAME_BYTES_MAX,
  POINTER,
  RECORD_HEAD_BYTES,
  TYPE,
  u16At,
  UDP_BYTES_MAX,
} from "./message.ts";
import { endOfName, readQuestion } from "./query.ts";
import { encodeName, SRV_TARGET_AT, u16 } from "./records.ts";

/** One record of a response. `priority`, `weight` and `port` are 0 except in SRV records. */
export interface Answer {
  /** An address for A and AAAA, a name without the last dot for PTR and SRV. */
  readonly text: string;
  readonly priority: number;
  readonly weight: number;
  readonly port: number;
}

/**
 * The records of the requested type; none if the name does not exist. Otherwise the question must
 * be asked again: over TCP ("truncated"), or of another server ("failed").
 */
export type Reply = readonly Answer[] | "truncated" | "failed";

/** The answers for a name that does not exist, and so has no records of another type either. */
export const NO_SUCH_NAME: readonly Answer[] = [];

/** Whether a text is a valid name for a DNS query. */
export function isName(text: string): boolean {
  const name = text.replace(/\.$/, "");
  const isLabel = (label: string): boolean =>
    label.length <= LABEL_BYTES_MAX && /^[\w-]+$/.test(label);
  return name.length + 2 <= NAME_BYTES_MAX && name.split(".").every(isLabel);
}

interface Asked {
  readonly id: number;
  /** `isName` must hold. */
  readonly name: string;
  readonly type: number;
  /** Offers to take datagrams of more than 512 bytes. */
  readonly hasEdns: boolean;
}

export function encodeQuery({ id, name, type, hasEdns }: Asked): Uint8Array {
  const head = [id, FLAG.recursionDesired, 1, 0, 0, Number(hasEdns)].map(u16);
  const opt = hasEdns ? ["\0", ...[TYPE.OPT, UDP_BYTES_MAX, 0, 0, 0].map(u16)] : [];
  const octets = [...head, encodeName(name), u16(type), u16(CLASS.IN), ...opt].join("");
  return Uint8Array.from(octets, (octet) => octet.charCodeAt(0));
}

/** Decodes untrusted bytes. Undefined if they are not a response to this query (RFC 5452 §9.1). */
export function decodeReply(message: Uint8Array, query: Uint8Array): Reply | undefined {
  if (message.length < HEADER_BYTES || u16At(message, 0) !== u16At(query, 0)) return undefined;
  const flags = u16At(message, 2);
  const code = flags & FLAG.code;
  if ((flags & FLAG.response) === 0) return undefined;
  const hasFailed = code !== CODE.NOERROR && code !== CODE.NXDOMAIN;
  // A server that refuses a query need not repeat its question.
  if (u16At(message, 4) !== 1) return hasFailed ? "failed" : undefined;
  const [asked, repeated] = [readQuestion(query)!, readQuestion(message)];
  if (repeated?.type !== asked.type || `${repeated.labels}` !== `${asked.labels}`) return undefined;
  if (hasFailed) return "failed";
  if ((flags & FLAG.truncated) !== 0) return "truncated";
  if (code === CODE.NXDOMAIN) return NO_SUCH_NAME;
  // This server is neither authoritative nor recursive, so its empty response means nothing.
  const isLame = (flags & (FLAG.authoritative | FLAG.recursionAvailable)) === 0;
  if (isLame && u16At(message, 6) === 0) return "failed";
  return readAnswers(message, HEADER_BYTES + repeated.bytes.length, asked.type);
}

/**
 * Reads the answer records of `type`, or returns "failed" if one is malformed. The server has
 * already followed any aliases (CNAME), so records of other types are skipped.
 */
function readAnswers(message: Uint8Array, start: number, type: number): Reply {
  const answers: Answer[] = [];
  for (let at = start, left = u16At(message, 6); left > 0; left--) {
    const head = endOfName(message, at);
    const data = head + RECORD_HEAD_BYTES;
    at = data + u16At(message, data - 2);
    if (at > message.length) return "failed";
    if (u16At(message, head) !== type) continue;
    const text = textOf(message, type, data, at);
    if (text === undefined) return "failed";
    const field = (offset: number): number =>
      type === TYPE.SRV ? u16At(message, data + offset) : 0;
    answers.push({ text, priority: field(0), weight: field(2), port: field(4) });
  }
  return answers;
}

function textOf(message: Uint8Array, type: number, start: number, end: number): string | undefined {
  if (type === TYPE.PTR) return readName(message, start);
  if (type === TYPE.SRV) return readName(message, start + SRV_TARGET_AT);
  if (end - start !== (type === TYPE.A ? 4 : 16)) return undefined;
  if (type === TYPE.A) return message.subarray(start, end).join(".");
  return Array.from({ length: 8 }, (_, i) => u16At(message, start + 2 * i).toString(16)).join(":");
}

/**
 * Reads a name and follows its compression pointers. Returns undefined for a malformed name, such
 * as one whose pointers form a loop.
 */
function readName(message: Uint8Array, start: number): string | undefined {
  const labels: string[] = [];
  for (let at = start, steps = 0; at < message.length && steps < NAME_BYTES_MAX; steps++) {
    const length = message[at]!;
    if (length === 0) return labels.every(isName) ? labels.join(".") : undefined;
    if (length >= POINTER >> 8) at = u16At(message, at) - POINTER;
    else labels.push(String.fromCharCode(...message.subarray(at + 1, (at += 1 + length))));
  }
  return undefined;
}
