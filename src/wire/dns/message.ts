/**
 * What queries and responses share (RFC 1035 §4.1). All numbers are big-endian.
 *
 *    0  u16  id
 *    2  u16  flags: QR, opcode (4 bits), AA, TC, RD, RA, Z, AD, CD, code (4 bits)
 *    4  u16  four times: the counts of questions, answers, authority and additional records
 *   12  ...  question: name, u16 type, u16 class
 *       ...  records: name, u16 type, u16 class, u32 TTL, u16 length, data
 *
 * A name is a sequence of labels, each preceded by a byte with its length. It ends with an empty
 * label, or with a pointer: two bytes that have the top two bits set and say where the rest of the
 * name is.
 */

/** Bytes as a string, one character for each: a tenth of the memory of a short `Uint8Array`. */
export type Octets = string;

export const HEADER_BYTES = 12;
/** Type and class of a question. */
export const QUESTION_TAIL_BYTES = 4;
/** Type, class, TTL and length of a record. */
export const RECORD_HEAD_BYTES = 10;

export const LABEL_BYTES_MAX = 63;
export const NAME_BYTES_MAX = 255;
export const POINTER = 0xc000;

/** The longest datagram that no link has to fragment: IPv6's 1,280 bytes without the headers. */
export const UDP_BYTES_MAX = 1232;

export const FLAG = {
  response: 0x8000,
  opcode: 0x7800,
  authoritative: 0x0400,
  truncated: 0x0200,
  recursionDesired: 0x0100,
  recursionAvailable: 0x0080,
  checkingDisabled: 0x0010,
  code: 0x000f,
} as const;

/** The one flag of EDNS (RFC 3225). */
export const DNSSEC_OK = 0x8000;

export const TYPE = {
  A: 1,
  NS: 2,
  CNAME: 5,
  SOA: 6,
  PTR: 12,
  AAAA: 28,
  SRV: 33,
  OPT: 41,
  IXFR: 251,
  AXFR: 252,
  ANY: 255,
} as const;

export const CLASS = { IN: 1, ANY: 255 } as const;

/** Response codes. The header has their low four bits, and the OPT record the others. */
export const CODE = {
  NOERROR: 0,
  FORMERR: 1,
  SERVFAIL: 2,
  NXDOMAIN: 3,
  NOTIMP: 4,
  REFUSED: 5,
  BADVERS: 16,
} as const;

export type CodeName = keyof typeof CODE;

export const u16At = (bytes: Uint8Array, at: number): number => (bytes[at]! << 8) | bytes[at + 1]!;
