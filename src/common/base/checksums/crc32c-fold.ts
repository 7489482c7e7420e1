/**
 * Shortens a long message to a short one with the same CRC32C, 16 bytes at a time, in WebAssembly.
 *
 * x^290 + x^136 + x^113 + x^107 + x^32 + 1 is a multiple of the CRC's polynomial, and so is its
 * eighth power, which counts bytes in place of bits. So the checksum stays the same when a byte is
 * cleared and XORed onto the five bytes that lie `DISTANCES` after it. Done from front to back,
 * this leaves only the last 290 bytes. The idea is that of the Chorba algorithm, arXiv:2412.16398.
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

export const REST_BYTES = 290;
/** The longest message that one call folds. It fits into the processor's L2 cache. */
export const FOLD_BYTES_MAX = 63 * 1024;

// The memory, one page of 64 KiB. A step may run up to 15 bytes past the end of a part.
//
//   0        the rest
//   320      zeros, which stand before the message
//   640      the message, then space for the zeros after it
const REST = 0;
const MESSAGE = 640;
const STEP_BYTES = 16;

type Kernel = (target: number, source: number, end: number) => void;

export class CrcFolder {
  readonly #memory: Uint8Array;
  readonly #words: DataView;
  readonly #kernel: Kernel;
  /** The result of the last `fold`. */
  readonly rest: Uint8Array;

  /** Throws where WebAssembly is off, lacks SIMD, or may not reserve its address space. */
  constructor() {
    const { exports } = new WebAssembly.Instance(new WebAssembly.Module(assemble()));
    const { buffer } = exports["m"] as { readonly buffer: ArrayBuffer };
    this.#memory = new Uint8Array(buffer);
    this.#words = new DataView(buffer);
    this.#kernel = exports["f"] as Kernel;
    this.rest = this.#memory.subarray(REST, REST + REST_BYTES);
  }

  /**
   * Folds `message` into `rest`. The checksum of `rest` from a register of 0 equals the checksum of
   * `message` from `register`. The message has between REST_BYTES + 4 and FOLD_BYTES_MAX bytes.
   */
  fold(register: number, message: Uint8Array): void {
    const memory = this.#memory;
    const cut = MESSAGE + message.length - REST_BYTES;
    memory.set(message, MESSAGE);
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
const LOAD = [SIMD, 0x00, 0, 0];
const STORE = [SIMD, 0x0b, 0, 0];
const XOR = [SIMD, 0x51];

/** Encodes a number below 8,192 as two bytes of LEB128, WebAssembly's variable-length integer. */
const leb = (value: number): number[] => [0x80 | (value & 0x7f), value >> 7];
const sized = (...bytes: number[]): number[] => [...leb(bytes.length), ...bytes];

/**
 * A module with the memory `m` and the function `f(target, source, end)`:
 *
 *   do {
 *     m[target] ^= m[source - 154] ^ m[source - 177] ^ ...    16 bytes each
 *     target += 16
 *   } while ((source += 16) < end)
 */
function assemble(): Uint8Array {
  const [target, source, end] = [0, 1, 2];
  const body = [
    [LOOP, 0x40],
    [GET, target, GET, target, ...LOAD],
    ...DISTANCES.map((back) => [GET, source, CONST, leb(back), SUBTRACT, LOAD, XOR].flat()),
    STORE,
    [GET, target, CONST, STEP_BYTES, ADD, SET, target],
    [GET, source, CONST, STEP_BYTES, ADD, TEE, source, GET, end, LESS, BRANCH_IF, 0],
    [END, END],
  ].flat();
  const sections = [
    [0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0], // "\0asm", version 1
    [1, ...sized(1, 0x60, 3, I32, I32, I32, 0)], // one type: three integers, no result
    [3, ...sized(1, 0)], // one function of that type
    [5, ...sized(1, 1, 1, 1)], // one memory of exactly one page
    [7, ...sized(2, ...sized(0x6d), 2, 0, ...sized(0x66), 0, 0)], // the exports m and f
    [10, ...sized(1, ...sized(0, ...body))], // the function's code, without locals
  ];
  return Uint8Array.from(sections.flat());
}
