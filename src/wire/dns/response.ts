import { allocBytes, Arena, EMPTY_BYTES, viewBytes } from "../../common/base/index.ts";
import {
  CLASS,
  CODE,
  type CodeName,
  DNSSEC_OK,
  FLAG,
  HEADER_BYTES,
  type Octets,
  POINTER,
  QUESTION_TAIL_BYTES,
  RECORD_HEAD_BYTES,
  TYPE,
  u16At,
  UDP_BYTES_MAX,
} from "./message.ts";
import type { Query } from "./query.ts";
import { type ResourceRecord, SRV_TARGET_AT } from "./records.ts";

export type Transport = "udp" | "tcp";

export interface Response {
  /**
   * The response code. With NOERROR and NXDOMAIN, the response gets the flag AA (authoritative).
   */
  readonly code: CodeName;
  readonly ttlSeconds: number;
  /** Records of the name in the question. Only as many are taken as fit. */
  readonly answers: readonly ResourceRecord[];
  /** For a negative answer: the SOA record, and its zone, with which the question's name ends. */
  readonly authority?: { readonly zone: Octets; readonly soa: ResourceRecord } | undefined;
}

/** The longest datagram without EDNS, and the least that EDNS can announce. */
const PLAIN_BYTES_MAX = 512;
const TCP_BYTES_MAX = 65_535;
const OPT_BYTES = 1 + RECORD_HEAD_BYTES;
/** The bytes of a record before its data, if its owner name is a compression pointer. */
const OVERHEAD_BYTES = 2 + RECORD_HEAD_BYTES;
const POINTER_MAX = 0x3fff;
const COPIED_FLAGS = FLAG.opcode | FLAG.recursionDesired | FLAG.checkingDisabled;

/**
 * A count of answers that never fits, even for A records, which are the smallest. Callers need not
 * collect more.
 */
export const TOO_MANY_ANSWERS: Readonly<Record<Transport, number>> = {
  udp: Math.ceil(UDP_BYTES_MAX / (OVERHEAD_BYTES + 4)),
  tcp: Math.ceil(TCP_BYTES_MAX / (OVERHEAD_BYTES + 4)),
};

/** Where the header counts the records of each section. */
const SECTION = { question: 4, answer: 6, authority: 8, additional: 10 } as const;

const scratch = allocBytes(TCP_BYTES_MAX);
const arena = new Arena(32 * 1024);

/**
 * Encodes a response that fits the transport and what the query announced. Additional records are
 * left out first, and silently (RFC 2181 §9). If answers must be left out too, a datagram gets the
 * flag TC. Over TCP the client has no better way to ask, so it gets the answers that fit, and no
 * flag. The result shares its memory with other responses: send it, and do not keep it.
 */
export function encodeResponse(query: Query, response: Response, transport: Transport): Uint8Array {
  const { id, flags, edns, question } = query;
  const code = CODE[response.code];
  const bytesMax = bytesMaxOf(query, transport) - (edns === undefined ? 0 : OPT_BYTES);
  const writer = new Writer(question?.bytes ?? EMPTY_BYTES, bytesMax, response.ttlSeconds);
  const isWhole = writer.addRecords(response);
  if (edns !== undefined) writer.addOpt(code >>> 4, edns.isDnssecOk ? DNSSEC_OK : 0);
  const authority = code === CODE.NOERROR || code === CODE.NXDOMAIN ? FLAG.authoritative : 0;
  const truncation = !isWhole && transport === "udp" ? FLAG.truncated : 0;
  const own = FLAG.response | authority | truncation | (code & 0xf);
  return writer.finish(id, own | (flags & COPIED_FLAGS));
}

/** Whether an encoded response has the flag TC. */
export function isTruncated(response: Uint8Array): boolean {
  return (u16At(response, 2) & FLAG.truncated) !== 0;
}

function bytesMaxOf({ edns }: Query, transport: Transport): number {
  if (transport === "tcp") return TCP_BYTES_MAX;
  return Math.min(Math.max(edns?.udpBytes ?? 0, PLAIN_BYTES_MAX), UDP_BYTES_MAX);
}

/** Writes one message into `scratch`. Each record's owner name is a pointer to an earlier name. */
class Writer {
  readonly #questionEnd: number;
  readonly #bytesMax: number;
  readonly #ttlSeconds: number;
  #at: number;

  constructor(question: Uint8Array, bytesMax: number, ttlSeconds: number) {
    scratch.fill(0, 0, HEADER_BYTES).set(question, HEADER_BYTES);
    if (question.length > 0) count(SECTION.question);
    this.#at = this.#questionEnd = HEADER_BYTES + question.length;
    this.#bytesMax = bytesMax;
    this.#ttlSeconds = ttlSeconds;
  }

  /** Returns whether all answers and the authority record fitted. */
  addRecords({ answers, authority }: Response): boolean {
    if (!answers.every((record) => this.#add(SECTION.answer, HEADER_BYTES, record))) return false;
    if (authority !== undefined) {
      const zoneAt = this.#questionEnd - QUESTION_TAIL_BYTES - authority.zone.length;
      if (!this.#add(SECTION.authority, zoneAt, authority.soa)) return false;
    }
    if (answers.some(({ glue }) => glue !== undefined)) this.#addGlue(answers);
    return true;
  }

  /** Adds each host's address once, as far as there is space and a pointer reaches its name. */
  #addGlue(answers: readonly ResourceRecord[]): void {
    const added = new Set<Octets>();
    let end = this.#questionEnd;
    for (const { type, data, glue } of answers) {
      const offset = type === TYPE.SRV ? SRV_TARGET_AT : 0;
      const [host, hostAt] = [data.slice(offset), end + OVERHEAD_BYTES + offset];
      end += OVERHEAD_BYTES + data.length;
      if (glue === undefined || added.has(host)) continue;
      if (hostAt > POINTER_MAX || !this.#add(SECTION.additional, hostAt, glue)) return;
      added.add(host);
    }
  }

  /** Adds the OPT record. Its space was reserved in advance, outside of `bytesMax`. */
  addOpt(highCode: number, flags: number): void {
    scratch[this.#at++] = 0;
    this.#head(TYPE.OPT, UDP_BYTES_MAX, (highCode << 24) | flags, 0);
    count(SECTION.additional);
  }

  finish(id: number, flags: number): Uint8Array {
    putU16(0, id);
    putU16(2, flags);
    return arena.copy(viewBytes(scratch, 0, this.#at));
  }

  #add(section: number, ownerAt: number, { type, data }: ResourceRecord): boolean {
    if (this.#at + OVERHEAD_BYTES + data.length > this.#bytesMax) return false;
    this.#u16(POINTER | ownerAt);
    this.#head(type, CLASS.IN, this.#ttlSeconds, data.length);
    const at = this.#at;
    for (let i = 0; i < data.length; i++) scratch[at + i] = data.charCodeAt(i);
    this.#at += data.length;
    count(section);
    return true;
  }

  #head(type: number, recordClass: number, ttl: number, dataBytes: number): void {
    this.#u16(type);
    this.#u16(recordClass);
    this.#u16(ttl >>> 16);
    this.#u16(ttl);
    this.#u16(dataBytes);
  }

  #u16(value: number): void {
    putU16(this.#at, value);
    this.#at += 2;
  }
}

function count(section: number): void {
  putU16(section, u16At(scratch, section) + 1);
}

function putU16(at: number, value: number): void {
  scratch[at] = value >>> 8;
  scratch[at + 1] = value;
}
