import { ConnectionError, ErrorCode } from "./frames.ts";
import {
  CANCEL_RATE,
  EMPTY_RATE,
  PRIORITY_RATE,
  type Rate,
  RateLimit,
  RESET_RATE,
  SETTINGS_RATE,
  UNKNOWN_RATE,
  WINDOW_UPDATE_RATE,
  WINDOW_UPDATES_PER_DATA_FRAME,
  WINDOW_UPDATES_PER_REQUEST,
} from "./limits.ts";

/** Limits the rate of one kind of frame that costs the sender less than the receiver. */
class Flood {
  readonly #limit: RateLimit;
  readonly #reason: string;
  /** Frames to which the peer is entitled, whatever their rate. */
  #excused = 0;

  constructor(rate: Rate, reason: string) {
    this.#limit = new RateLimit(rate);
    this.#reason = reason;
  }

  count(nowMs: number): void {
    if (this.#excused > 0) this.#excused--;
    else if (!this.#limit.take(nowMs)) {
      throw new ConnectionError(ErrorCode.enhanceYourCalm, this.#reason);
    }
  }

  excuse(count: number): void {
    this.#excused += count;
  }
}

/**
 * The limits of one connection against floods of frames. Each `count` throws ConnectionError above
 * its limit.
 */
export class Floods {
  readonly cancels = new Flood(CANCEL_RATE, "too_many_resets");
  readonly resets = new Flood(RESET_RATE, "too_many_resets");
  readonly settings = new Flood(SETTINGS_RATE, "too_many_settings");
  readonly priorities = new Flood(PRIORITY_RATE, "too_many_priorities");
  readonly empty = new Flood(EMPTY_RATE, "too_many_empty_frames");
  readonly windowUpdates = new Flood(WINDOW_UPDATE_RATE, "too_many_window_updates");
  readonly unknown = new Flood(UNKNOWN_RATE, "too_many_unknown_frames");

  receivedRequest(): void {
    this.windowUpdates.excuse(WINDOW_UPDATES_PER_REQUEST);
  }

  sentData(): void {
    this.windowUpdates.excuse(WINDOW_UPDATES_PER_DATA_FRAME);
  }
}
