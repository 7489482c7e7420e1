/**
 * Header lists and the rules they must keep (RFC 9113 §8). Names and values are byte strings: one
 * character (0-255) for each byte, because HTTP gives values no encoding.
 */

/** The kinds of fields, as HTTP/2 distinguishes them. */
export const FieldKind = {
  regular: 0,
  method: 1,
  scheme: 2,
  authority: 3,
  path: 4,
  status: 5,
  contentLength: 6,
  /** Not allowed in HTTP/2: bad characters, fields of HTTP/1 connections, unknown pseudo-fields. */
  malformed: 7,
} as const;

const KINDS = new Map<string, number>([
  [":method", FieldKind.method],
  [":scheme", FieldKind.scheme],
  [":authority", FieldKind.authority],
  [":path", FieldKind.path],
  [":status", FieldKind.status],
  ["content-length", FieldKind.contentLength],
  ["connection", FieldKind.malformed],
  ["keep-alive", FieldKind.malformed],
  ["proxy-connection", FieldKind.malformed],
  ["transfer-encoding", FieldKind.malformed],
  ["upgrade", FieldKind.malformed],
]);

/** Added to the length of a field's texts when a table or list is measured (RFC 7541 §4.1). */
export const FIELD_OVERHEAD_BYTES = 32;

export class HeaderField {
  readonly name: string;
  readonly value: string;
  #kind: number | undefined;

  constructor(name: string, value: string) {
    this.name = name;
    this.value = value;
  }

  /**
   * One of FieldKind. It is computed lazily, only for fields that fit into a list, because two
   * bytes of a block can repeat a name of 4 KiB.
   */
  get kind(): number {
    return (this.#kind ??= kindOf(this.name, this.value));
  }

  /** The field's size in a table or list. */
  get bytes(): number {
    return this.name.length + this.value.length + FIELD_OVERHEAD_BYTES;
  }
}

function kindOf(name: string, value: string): number {
  const kind = KINDS.get(name) ?? FieldKind.regular;
  if (!isValue(value)) return FieldKind.malformed;
  if (kind !== FieldKind.regular) return kind;
  if (name === "te" && value !== "trailers") return FieldKind.malformed;
  return isName(name) ? FieldKind.regular : FieldKind.malformed;
}

/** Whether a name is visible ASCII in lower case, without a colon (§8.2.1). */
function isName(name: string): boolean {
  for (let i = 0; i < name.length; i++) {
    const c = name.charCodeAt(i);
    if (c <= 0x20 || c >= 0x7f || c === 0x3a || (c >= 0x41 && c <= 0x5a)) return false;
  }
  return name.length > 0;
}

function isValue(value: string): boolean {
  return !value.includes("\n") && !value.includes("\r") && !value.includes("\0");
}

/** The fields of one header block, in order. Equal blocks share a list, which never changes. */
export class HeaderList {
  readonly fields: HeaderField[] = [];
  bytes = 0;
  /** The list is longer than allowed, and has only its first fields. */
  tooLarge = false;
  /**
   * A cache for the module `grpc`: what it has parsed from this list, so that equal blocks are
   * parsed once.
   */
  derived: unknown = undefined;
  #seen: number | undefined = undefined;
  #contentLength = -1;

  add(field: HeaderField, bytesMax: number): void {
    this.bytes += field.bytes;
    if (this.bytes > bytesMax) this.tooLarge = true;
    else this.fields.push(field);
  }

  /** The first value of a field. */
  get(name: string): string | undefined {
    for (const field of this.fields) if (field.name === name) return field.value;
    return undefined;
  }

  /**
   * The declared length of the body, or -1 if there is none. Valid only after `isRequest`,
   * `isResponse` or `isTrailers` was called.
   */
  get contentLength(): number {
    return this.#contentLength;
  }

  isRequest(): boolean {
    const seen = this.#pseudoFields();
    if (seen < 0 || (seen & (1 << FieldKind.status)) !== 0) return false;
    const origin = (1 << FieldKind.method) | (1 << FieldKind.scheme) | (1 << FieldKind.path);
    if ((seen & origin) === origin) return this.get(":path") !== "";
    const connect = (1 << FieldKind.method) | (1 << FieldKind.authority);
    return seen === connect && this.get(":method") === "CONNECT";
  }

  isResponse(): boolean {
    return this.#pseudoFields() === 1 << FieldKind.status;
  }

  /** Whether the list is valid as trailers, which have no pseudo-fields. */
  isTrailers(): boolean {
    return this.#pseudoFields() === 0;
  }

  #pseudoFields(): number {
    this.#seen ??= this.#check();
    return this.#seen;
  }

  /** The pseudo-fields in the list as a set of bits, or -1 if the list breaks a common rule. */
  #check(): number {
    let seen = 0;
    let regular = false;
    for (const field of this.fields) {
      const kind = field.kind;
      if (kind === FieldKind.malformed) return -1;
      if (kind === FieldKind.contentLength && !this.#declareLength(field.value)) return -1;
      if (kind === FieldKind.regular || kind === FieldKind.contentLength) {
        regular = true;
        continue;
      }
      if (regular || (seen & (1 << kind)) !== 0) return -1;
      seen |= 1 << kind;
    }
    return seen;
  }

  #declareLength(text: string): boolean {
    if (!/^\d{1,15}$/.test(text)) return false;
    const length = Number(text);
    if (this.#contentLength >= 0 && this.#contentLength !== length) return false;
    this.#contentLength = length;
    return true;
  }
}
