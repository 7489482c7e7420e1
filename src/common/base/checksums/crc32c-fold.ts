/**
 * CRC32C in WebAssembly. A long message is first folded to a short one with the same checksum.
 *
 * x^290 + x^136 + x^113 + x^107 + x^32 + 1 is a multiple of the CRC's polynomial, and so is its
 * eighth power, which counts bytes in place of bits. So the checksum stays the same when a byte is
 * cleared and XORed onto the five bytes that lie `DISTANCES` after it. Done from front to back,
 * this leaves only the last 290 bytes. The idea is that of the Chorba algorithm, arXiv:2412.16398.
 * Tables then sum the rest, also in WebAssembly, whose loads need no checks of their bounds.
 */

declare const WebAssembly: {
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (module: object) => { readonly exports: Record<string, unknown> };
};

/**
 * 290 minus each lower exponent. The distances are long, because a load of bytes that were just
 * stored stalls the processor.
 */
const DISTANCES = [154, 177, 183, 258, 290];

const REST_BYTES = 290;
/** Shorter messages are not folded, because the tables alone are as fast for them. */
const FOLD_BYTES_MIN = 640;
/** The longest message that one call folds. It fits into the processor's L2 cache. */
export const FOLD_BYTES_MAX = 55 * 1024;

// The memory, one page of 64 KiB. A step may run up to 15 bytes past the end of a part.
//
//   0        the tables
//   8192     the rest
//   8512     zeros, which stand before the message
//   8832     the message, then space for the zeros after it
const TABLE_BYTES = 1024;
const REST = 8 * TABLE_BYTES;
const MESSAGE = REST + 640;
const STEP_BYTES = 16;

type Kernel = (target: number, source: number, end: number) => void;
type Sum = (register: number, at: number, end: number) => number;

export class CrcFolder {
  readonly #memory: Uint8Array;
  readonly #words: DataView;
  readonly #kernel: Kernel;
  readonly #sum: Sum;

  /**
   * Takes the eight tables of `crc32c.ts`. Throws where WebAssembly is off, lacks SIMD, or may not
   * reserve its address space.
   */
  constructor(tables: Int32Array) {
    const { exports } = new WebAssembly.Instance(new WebAssembly.Module(assemble()));
    const { buffer } = exports["m"] as { readonly buffer: ArrayBuffer };
    this.#memory = new Uint8Array(buffer);
    this.#words = new DataView(buffer);
    this.#kernel = exports["f"] as Kernel;
    this.#sum = exports["s"] as Sum;
    tables.forEach((entry, i) => this.#words.setInt32(4 * i, entry, true));
  }

  /** The CRC register after a message of at most FOLD_BYTES_MAX bytes. */
  update(register: number, message: Uint8Array): number {
    const { length } = message;
    this.#memory.set(message, MESSAGE);
    if (length < FOLD_BYTES_MIN) return this.#sum(register, MESSAGE, MESSAGE + length);
    this.#fold(register, length);
    return this.#sum(0, REST, REST + REST_BYTES);
  }

  /** Makes the rest, whose checksum from a register of 0 is that of the message from `register`. */
  #fold(register: number, length: number): void {
    const memory = this.#memory;
    const cut = MESSAGE + length - REST_BYTES;
    this.#words.setInt32(MESSAGE, this.#words.getInt32(MESSAGE, true) ^ register, true);
    memory.copyWithin(REST, cut, cut + REST_BYTES);
    this.#kernel(MESSAGE, MESSAGE, cut);
    // Earlier bytes are XORed into the rest, but the rest's own bytes must not be, so they are
    // zeroed.
    memory.fill(0, cut, cut + REST_BYTES);
    this.#kernel(REST, cut, cut + REST_BYTES);
  }
}

/** Instructions and types, from the WebAssembly specification 2.0, chapter 5. */
const [I32, LOOP, END, GET, SET, TEE] = [0x7f, 0x03, 0x0b, 0x20, 0x21, 0x22];
const [BRANCH_IF, CONST, LESS, ADD, SUBTRACT, SIMD] = [0x0d, 0x41, 0x49, 0x6a, 0x6b, 0xfd];
const [BLOCK, BRANCH, ABOVE, LOAD_WORD, LOAD_BYTE] = [0x02, 0x0c, 0x4b, 0x28, 0x2d];
const [AND, XOR_WORD, SHIFT_LEFT, SHIFT_RIGHT] = [0x71, 0x73, 0x74, 0x76];
const LOAD = [SIMD, 0x00, 0, 0];
const STORE = [SIMD, 0x0b, 0, 0];
const XOR = [SIMD, 0x51];

/** Encodes a number below 8,192 as two bytes of LEB128, WebAssembly's variable-length integer. */
const leb = (value: number): number[] => [0x80 | (value & 0x7f), value >> 7];
const sized = (...bytes: number[]): number[] => [...leb(bytes.length), ...bytes];

/**
 * The code of `f(target, source, end)`, for the memory `m`:
 *
 *   do {
 *     m[target] ^= m[source - 154] ^ m[source - 177] ^ ...    16 bytes each
 *     target += 16
 *   } while ((source += 16) < end)
 */
function foldCode(): number[] {
  const [target, source, end] = [0, 1, 2];
  return [
    [LOOP, 0x40],
    [GET, target, GET, target, ...LOAD],
    ...DISTANCES.map((back) => [GET, source, CONST, leb(back), SUBTRACT, LOAD, XOR].flat()),
    STORE,
    [GET, target, CONST, STEP_BYTES, ADD, SET, target],
    [GET, source, CONST, STEP_BYTES, ADD, TEE, source, GET, end, LESS, BRANCH_IF, 0],
    [END, END],
  ].flat();
}

/** The code of `s(register, at, end)`, which has the two loops of `byTables` in `crc32c.ts`. */
function sumCode(): number[] {
  const [register, at, end] = [0, 1, 2];
  const loadByte = (offset: number): number[] => [GET, at, LOAD_BYTE, 0, offset];
  const shifted = (bytes: number): number[] => [GET, register, CONST, 8 * bytes, SHIFT_RIGHT];
  const registerByte = (index: number): number[] => [...shifted(index), CONST, ...leb(0xff), AND];
  const xorEntry = (table: number, byte: number[]): number[] =>
    [byte, CONST, 2, SHIFT_LEFT, LOAD_WORD, 2, leb(table * TABLE_BYTES), XOR_WORD].flat();
  /** While so many bytes are left, the result of `step` becomes the register. */
  const loop = (bytes: number, step: number[][]): number[] =>
    [
      [BLOCK, 0x40, LOOP, 0x40],
      [GET, at, CONST, bytes, ADD, GET, end, ABOVE, BRANCH_IF, 1],
      ...step,
      [SET, register, GET, at, CONST, bytes, ADD, SET, at, BRANCH, 0, END, END],
    ].flat();
  return [
    loop(8, [
      [GET, register, GET, at, LOAD_WORD, 0, 0, XOR_WORD, SET, register, CONST, 0],
      ...[4, 5, 6, 7].map((index) => xorEntry(7 - index, loadByte(index))),
      ...[0, 1, 2, 3].map((index) => xorEntry(7 - index, registerByte(index))),
    ]),
    loop(1, [shifted(1), xorEntry(0, [...registerByte(0), ...loadByte(0), XOR_WORD])]),
    [GET, register, END],
  ].flat();
}

function assemble(): Uint8Array {
  const takesThree = [0x60, 3, I32, I32, I32];
  const sections = [
    [0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0], // "\0asm", version 1
    [1, ...sized(2, ...takesThree, 0, ...takesThree, 1, I32)], // types without and with a result
    [3, ...sized(2, 0, 1)], // one function of each type
    [5, ...sized(1, 1, 1, 1)], // one memory of exactly one page
    [7, ...sized(3, ...sized(0x6d), 2, 0, ...sized(0x66), 0, 0, ...sized(0x73), 0, 1)], // m, f, s
    [10, ...sized(2, ...sized(0, ...foldCode()), ...sized(0, ...sumCode()))], // no locals
  ];
  return Uint8Array.from(sections.flat());
}
