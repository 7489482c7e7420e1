import { overlap, type Span } from "./spans.ts";

/**
 * Limits how long the cache can hide a change of keys or rights that did not go through the proxy.
 */
const AGE_MS_MAX = 1_000;
const ENTRIES_MAX = 2_048;
const BYTES_MAX = 32 * 1024 * 1024;

interface Entry {
  readonly span: Span;
  readonly askedAtMs: number;
  /** Undefined while the member is being asked. */
  response?: Uint8Array;
}

/** Recent responses to serializable ranges. At a limit, the oldest entries are evicted. */
export class RangeCache {
  /** Oldest first. */
  readonly #entries = new Map<string, Entry>();
  readonly #now: () => number;
  #bytes = 0;

  constructor(now: () => number = () => performance.now()) {
    this.#now = now;
  }

  get size(): number {
    this.#trim();
    return this.#entries.size;
  }

  get(name: string): Uint8Array | undefined {
    this.#trim();
    return this.#entries.get(name)?.response;
  }

  /**
   * Call before a member is asked. Returns the function that stores the response, unless the span
   * is invalidated meanwhile: the response may then be older than the write.
   */
  reserve(name: string, span: Span): (response: Uint8Array) => void {
    const known = this.#entries.get(name);
    const entry = known ?? { span, askedAtMs: this.#now() };
    if (known === undefined) this.#bytes += name.length;
    this.#entries.set(name, entry);
    return (response) => {
      if (this.#entries.get(name) !== entry || response.length > BYTES_MAX / 4) return;
      this.#bytes += response.length - (entry.response?.length ?? 0);
      entry.response = response;
      this.#trim();
    };
  }

  invalidate(span: Span): void {
    this.#entries.forEach((entry, name) => {
      if (overlap(entry.span, span)) this.#delete(name, entry);
    });
  }

  #trim(): void {
    for (const [name, entry] of this.#entries) {
      const isFull = this.#entries.size > ENTRIES_MAX || this.#bytes > BYTES_MAX;
      if (!isFull && this.#now() - entry.askedAtMs < AGE_MS_MAX) return;
      this.#delete(name, entry);
    }
  }

  #delete(name: string, { response }: Entry): void {
    this.#entries.delete(name);
    this.#bytes -= name.length + (response?.length ?? 0);
  }
}
