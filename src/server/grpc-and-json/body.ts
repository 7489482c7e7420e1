import { ByteCollector } from "../../common/base/index.ts";
import { after, type Timer } from "../../common/timers/index.ts";
import { type Upload, Uploads } from "./uploads.ts";

/** A body up to this length never waits, so that long uploads cannot lock out heartbeats. */
const SHORT_BODY_BYTES = 16 * 1024;

/** A client that may send, and sends nothing for this long, has stalled. */
const STALL_MS = 2000;

/** The reason for a missing body, if the bodies of other requests have left no space for it. */
export const TOO_MANY_BODIES = "too many long request bodies are under way";

/** The long bodies of the whole process. */
export const uploads: Uploads = new Uploads();

/** The connection or stream that brings a body. Bytes may still arrive after `pause`. */
export type BodySource = Pick<Upload, "pause" | "resume">;

/**
 * Collects a request body. If the body exceeds its own limit or `Uploads` has no memory for it, all
 * of it is dropped, also the bytes that still arrive, and `whole` says why.
 */
export class Body implements Upload {
  readonly bytesMax: number;
  length = 0;
  readonly #source: BodySource;
  /** Undefined once the body is dropped or released. */
  #chunks: ByteCollector | undefined = new ByteCollector();
  #isPaused = false;
  #isComplete = false;
  #stallTimer: Timer | undefined;
  /** Set while the body is complete and waits. */
  #proceed: (() => void) | undefined;

  constructor(bytesMax: number, source: BodySource) {
    this.bytesMax = bytesMax;
    this.#source = source;
  }

  get isLong(): boolean {
    return this.length > SHORT_BODY_BYTES;
  }

  add(chunk: Uint8Array): void {
    this.length += chunk.length;
    if (this.#chunks === undefined) return;
    if (this.length > this.bytesMax) return this.release();
    this.#chunks.add(chunk);
    if (this.isLong) uploads.grew(this);
  }

  /** The body is complete. Calls `proceed` when `whole` may be called, unless it is released first. */
  end(proceed: () => void): void {
    this.#isComplete = true;
    this.#stallTimer?.stop();
    if (this.#isPaused) this.#proceed = proceed;
    else proceed();
  }

  /** Calls `stalled` once if the body stops short of its end. Replaces an earlier callback. */
  whenStalled(stalled: () => void): void {
    if (this.#isComplete) return;
    const { length } = this;
    const wasPaused = this.#isPaused;
    this.#stallTimer?.stop();
    this.#stallTimer = after(STALL_MS, () => {
      if (wasPaused || this.length > length) this.whenStalled(stalled);
      else stalled();
    }).unref();
  }

  /** The body, or a text that says why there is none. */
  whole(tooLong = `http: request body too large (limit ${this.bytesMax})`): Uint8Array | string {
    if (this.isLong) uploads.taken(this);
    if (this.length > this.bytesMax) return tooLong;
    return this.#chunks?.take() ?? TOO_MANY_BODIES;
  }

  /** Call when the request is answered or gone, or its handler holds the bytes no longer. */
  release(): void {
    this.#proceed = undefined;
    if (this.isLong) uploads.remove(this);
    this.drop();
  }

  // --- Upload ------------------------------------------------------------------------------------

  pause(ready: () => void): void {
    this.#isPaused = true;
    this.#source.pause(ready);
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#source.resume();
    // The wait ends within the reply to another request, where no handler may run.
    if (this.#proceed !== undefined) setImmediate(() => this.#proceed?.());
  }

  drop(): void {
    this.#chunks = undefined;
    this.resume();
  }
}
