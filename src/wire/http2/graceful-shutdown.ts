import type { ControlFrames } from "./control-frames.ts";
import { ErrorCode } from "./frames.ts";
import { DRAIN_PING_TIMEOUT_MS } from "./limits.ts";

const STREAM_ID_MAX = 0x7fff_ffff;
/** The payload of the ping after the first GOAWAY. */
const PING = Uint8Array.of(0x71, 0x75, 0x6f, 0x72, 0x64, 0x62, 0x79, 0x65);

/**
 * Shuts a server's connection down in two steps, so that no open stream is lost. The first GOAWAY
 * still permits all streams. The answer to the ping after it shows that the peer has received both.
 * Then the second GOAWAY names the last stream.
 */
export class GracefulShutdown {
  readonly #control: ControlFrames;
  #state: { kind: "none" } | { kind: "announced"; sinceMs: number } | { kind: "final" } = {
    kind: "none",
  };

  constructor(control: ControlFrames) {
    this.#control = control;
  }

  /** Whether the connection is to be closed when its streams have ended. */
  get isFinal(): boolean {
    return this.#state.kind === "final";
  }

  begin(nowMs: number): void {
    if (this.#state.kind !== "none") return;
    this.#state = { kind: "announced", sinceMs: nowMs };
    this.#control.goaway(STREAM_ID_MAX, ErrorCode.noError, "");
    this.#control.ping(PING, 0);
  }

  /** Whether the second step is due, because the peer has not answered the ping in time. */
  isLate(nowMs: number): boolean {
    const state = this.#state;
    return state.kind === "announced" && nowMs - state.sinceMs >= DRAIN_PING_TIMEOUT_MS;
  }

  /** Whether the second step is due, because the ping whose payload is at `start` is answered. */
  isAnswered(bytes: Uint8Array, start: number): boolean {
    return this.#state.kind === "announced" && PING.every((byte, i) => bytes[start + i] === byte);
  }

  end(lastStreamId: number): void {
    this.#state = { kind: "final" };
    this.#control.goaway(lastStreamId, ErrorCode.noError, "");
  }
}
