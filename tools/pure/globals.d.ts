/**
 * Pure and ported modules are compiled without Node's types, so that a call of a Node API does not
 * compile. Besides the language itself, they may use only these globals.
 */

declare class TextDecoder {
  constructor(encoding?: string, options?: { fatal?: boolean; ignoreBOM?: boolean });
  readonly encoding: string;
  decode(bytes?: Uint8Array, options?: { stream?: boolean }): string;
}

declare const URL: { canParse(url: string): boolean };

/** For src/common/base/bytes.ts alone, see `words.ts` in tools/tidy. */
declare class Buffer extends Uint8Array<ArrayBuffer> {
  static allocUnsafeSlow(size: number): Buffer;
  static from(text: string, encoding: string): Buffer;
  static from(memory: ArrayBufferLike, offset: number, length: number): Buffer;
  override toString(encoding?: string): string;
}
