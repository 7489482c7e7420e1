/** The largest window (RFC 9113 §6.9.1). */
export const WINDOW_BYTES_MAX = 0x7fff_ffff;
/** The windows of both ends before any SETTINGS (§6.9.2). */
export const INITIAL_WINDOW_BYTES = 65_535;

/** Flow control in both directions, for one stream or for a whole connection. */
export class FlowWindows {
  /** Bytes that may be sent. Negative after the peer has reduced its initial window. */
  sendBytes: number;
  /** Bytes that the peer may send. */
  receiveBytes: number;
  /** Bytes that were consumed and not granted again yet. Negative after a grant in advance. */
  owedBytes = 0;

  constructor(options: { sendBytes: number; receiveBytes: number }) {
    this.sendBytes = options.sendBytes;
    this.receiveBytes = options.receiveBytes;
  }

  /** The peer permits more bytes. Returns false if the window becomes too large. */
  grow(bytes: number): boolean {
    this.sendBytes += bytes;
    return this.sendBytes <= WINDOW_BYTES_MAX;
  }

  /** Counts received bytes. Returns false if the peer has sent more than permitted. */
  received(bytes: number): boolean {
    this.receiveBytes -= bytes;
    return this.receiveBytes >= 0;
  }

  /**
   * Counts consumed bytes. Returns how many to grant now, or 0: grants are gathered until half of
   * the window `size` is owed.
   */
  consumed(bytes: number, size: number): number {
    this.owedBytes += bytes;
    return this.repay(size >>> 1);
  }

  /**
   * Grants the peer the owed bytes if they are at least `bytesMin`, and then also `advanceBytes`.
   * Returns how many bytes to announce in a WINDOW_UPDATE, or 0.
   */
  repay(bytesMin: number, advanceBytes = 0): number {
    if (this.owedBytes < bytesMin) return 0;
    const grant = this.owedBytes + advanceBytes;
    this.owedBytes -= grant;
    this.receiveBytes += grant;
    return grant;
  }
}
