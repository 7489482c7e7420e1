import { ByteCollector } from "../../common/base/index.ts";
import { ConnectionError, ErrorCode, Flag, readUint32, skipPadding, violation } from "./frames.ts";
import type { HeaderList } from "./headers.ts";
import { HpackDecoder } from "./hpack/hpack.ts";
import { HEADER_BLOCK_BYTES } from "./limits.ts";

/**
 * Joins the frames of header blocks: HEADERS, then CONTINUATIONs until END_HEADERS, with no other
 * frame between them. The fields describe the latest block.
 */
export class HeaderBlocks {
  streamId = 0;
  /** Whether the HEADERS frame has END_STREAM. */
  last = false;
  /**
   * The stream depends on itself, by the deprecated priority fields. This is an error of the
   * stream.
   */
  selfDependent = false;
  /** Whether END_HEADERS is still to come. */
  isPartial = false;
  readonly #decoder: HpackDecoder;
  readonly #fragments = new ByteCollector();

  constructor(options: { listBytesMax: number }) {
    this.#decoder = new HpackDecoder(options);
  }

  /** Takes a HEADERS frame. Returns the list if the block is complete. */
  headers(
    flags: number,
    id: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): HeaderList | undefined {
    const padded = (flags & Flag.padded) !== 0;
    let from = padded ? skipPadding(bytes, start, end) : start;
    const to = padded ? end - bytes[start]! : end;
    this.streamId = id;
    this.last = (flags & Flag.endStream) !== 0;
    this.selfDependent = false;
    if ((flags & Flag.priority) !== 0) {
      if (to - from < 5) throw new ConnectionError(ErrorCode.frameSizeError, "HEADERS too short");
      this.selfDependent = (readUint32(bytes, from) & 0x7fff_ffff) === id;
      from += 5;
    }
    if ((flags & Flag.endHeaders) !== 0) return this.#decoder.decode(bytes, from, to);
    this.#fragments.add(bytes.subarray(from, to));
    this.isPartial = true;
    return undefined;
  }

  /** Takes a CONTINUATION frame. Returns the list if the block is complete. */
  continuation(
    flags: number,
    id: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): HeaderList | undefined {
    if (!this.isPartial || id !== this.streamId) violation("header block interrupted");
    if (this.#fragments.length + end - start > HEADER_BLOCK_BYTES) {
      throw new ConnectionError(ErrorCode.enhanceYourCalm, "too_many_continuations");
    }
    this.#fragments.add(bytes.subarray(start, end));
    if ((flags & Flag.endHeaders) === 0) return undefined;
    const whole = this.#fragments.take();
    this.isPartial = false;
    return this.#decoder.decode(whole, 0, whole.length);
  }
}
