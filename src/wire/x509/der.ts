// DER (X.690 §8, §10). Each field is
//
//   tag       one byte
//   length    one byte below 0x80; or 0x80 | n, then n bytes, as few as possible
//   contents

export const BOOLEAN = 0x01;
export const INTEGER = 0x02;
export const BIT_STRING = 0x03;
export const OCTET_STRING = 0x04;
export const NULL = 0x05;
export const OID = 0x06;
export const UTC_TIME = 0x17;
export const GENERALIZED_TIME = 0x18;
export const SEQUENCE = 0x30;
export const SET = 0x31;
/** The tags `[0]` of a plain value and of nested fields. Add n for `[n]`. */
export const TAGGED = 0x80;
export const NESTED = 0xa0;

/** These bits announce a tag of several bytes, which certificates do not use. */
const LONG_TAG = 0x1f;
const ARC_MAX = 2 ** 31 - 1;

/**
 * Reads consecutive fields, without copying. A method throws `x509: PROBLEM` if its field is
 * missing or malformed. `problem` is the method's argument, or else the constructor's.
 */
export class Fields {
  readonly #bytes: Buffer;
  readonly #problem: string;
  #at = 0;

  constructor(bytes: Buffer, problem: string) {
    this.#bytes = bytes;
    this.#problem = problem;
  }

  /** The tag of the next field; undefined at the end. */
  get tag(): number | undefined {
    return this.#bytes[this.#at];
  }

  /** The contents of the next field. */
  take(tag: number | undefined, problem = this.#problem): Buffer {
    if (tag === undefined || this.tag !== tag || (tag & LONG_TAG) === LONG_TAG) fail(problem);
    let start = this.#at + 2;
    let length = this.#bytes[this.#at + 1] ?? fail(problem);
    if (length >= 0x80) {
      const digits = length & 0x7f;
      if (digits === 0 || digits > 4 || start + digits > this.#bytes.length) fail(problem);
      length = this.#bytes.readUIntBE(start, digits);
      if (length < 0x80 || this.#bytes[start] === 0) fail(problem);
      start += digits;
    }
    if (start + length > this.#bytes.length) fail(problem);
    this.#at = start + length;
    return this.#bytes.subarray(start, this.#at);
  }

  /** The contents of the next field, if that field has this tag. */
  optional(tag: number, problem = this.#problem): Buffer | undefined {
    return this.tag === tag ? this.take(tag, problem) : undefined;
  }

  /** The next field with its tag and length. */
  whole(tag: number | undefined, problem = this.#problem): Buffer {
    const start = this.#at;
    this.take(tag, problem);
    return this.#bytes.subarray(start, this.#at);
  }

  /** The fields within the next field. */
  enter(tag = SEQUENCE, problem = this.#problem): Fields {
    return new Fields(this.take(tag, problem), problem);
  }

  /** Enters each remaining field. */
  *each(tag = SEQUENCE, problem = this.#problem): Generator<Fields> {
    while (this.tag !== undefined) yield this.enter(tag, problem);
  }

  /** A `BOOLEAN DEFAULT FALSE`. */
  flag(problem = this.#problem): boolean {
    const bytes = this.optional(BOOLEAN, problem);
    if (bytes === undefined) return false;
    if (bytes.length !== 1 || (bytes[0] !== 0 && bytes[0] !== 0xff)) fail(problem);
    return bytes[0] !== 0;
  }

  /** An integer of any size, in two's complement. */
  integerBytes(tag = INTEGER, problem = this.#problem): Buffer {
    const bytes = this.take(tag, problem);
    const isPadded = bytes.length > 1 && bytes.readInt16BE() === bytes.readInt8(1);
    return bytes.length === 0 || isPadded ? fail(problem) : bytes;
  }

  /** An integer of at most 64 bits. Beyond 53 bits it is rounded. */
  integer(tag = INTEGER, problem = this.#problem): number {
    const bytes = this.integerBytes(tag, problem);
    if (bytes.length > 8) fail(problem);
    return bytes.subarray(1).reduce((sum, byte) => sum * 256 + byte, bytes.readInt8());
  }

  /** A bit string. `unused` counts the padding bits at the end of its last byte. */
  bits(problem = this.#problem): { readonly bytes: Buffer; readonly unused: number } {
    const contents = this.take(BIT_STRING, problem);
    const unused = contents[0] ?? fail(problem);
    if (unused > 7 || contents.at(-1)! % 2 ** unused !== 0) fail(problem);
    return { bytes: contents.subarray(1), unused };
  }

  /** The contents of an object identifier whose arcs may have any size. */
  oidBytes(problem = this.#problem): Buffer {
    const bytes = this.take(OID, problem);
    const isPadded = bytes.some((byte, i) => byte === 0x80 && (bytes[i - 1] ?? 0) < 0x80);
    return isPadded || (bytes.at(-1) ?? 0x80) >= 0x80 ? fail(problem) : bytes;
  }

  /** An object identifier, such as "2.5.4.3". */
  oid(problem = this.#problem): string {
    let text = "";
    let arc = 0;
    for (const byte of this.oidBytes(problem)) {
      arc = arc * 128 + (byte & 0x7f);
      if (arc > ARC_MAX) fail(problem);
      if (byte >= 0x80) continue;
      if (text !== "") text += `.${arc}`;
      else text = arc < 80 ? `${Math.floor(arc / 40)}.${arc % 40}` : `2.${arc - 80}`;
      arc = 0;
    }
    return text;
  }

  /** A time, in milliseconds since 1970. Like Go, this accepts zones, and UTCTime without seconds. */
  timeMs(): number {
    const { tag } = this;
    if (tag !== UTC_TIME && tag !== GENERALIZED_TIME) fail("unsupported time format");
    const problem = tag === UTC_TIME ? "malformed UTCTime" : "malformed GeneralizedTime";
    let text = this.take(tag, problem).toString("latin1");
    if (tag === UTC_TIME)
      text = (text < "50" ? "20" : "19") + text.replace(/^\d{10}(?!\d)/, "$&00");
    const [, year, month, day, hour, minute, second, zone] = TIME.exec(text) ?? fail(problem);
    const local = `${year}-${month}-${day}T${hour}:${minute}:${second}`;
    const ms = Date.parse(local + zone);
    // `Date` would take the 30th of February for a day in March.
    return Number.isNaN(ms) || !new Date(`${local}Z`).toJSON().startsWith(local)
      ? fail(problem)
      : ms;
  }
}

const TIME = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)(Z|[+-](?!0000)\d{4})$/;

/** Throws `x509: PROBLEM`. */
export function fail(problem: string): never {
  throw new Error(`x509: ${problem}`);
}

/** The bytes of a number in lower-case hexadecimal, without leading zeros. */
export function hexNumber(bytes: Buffer): string {
  return bytes.toString("hex").replace(/^0+/, "") || "0";
}

/** Encodes a field. */
export function field(tag: number, ...contents: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(contents);
  const digits: number[] = [];
  for (let rest = content.length; rest > 0; rest >>>= 8) digits.unshift(rest & 0xff);
  const length = content.length < 0x80 ? [content.length] : [0x80 | digits.length, ...digits];
  return Buffer.concat([Uint8Array.of(tag, ...length), content]);
}
