import type { Agent } from "node:http";
import { bytesToText, formatDuration } from "../../common/base/index.ts";
import { after, every, type Timer } from "../../common/timers/index.ts";
import { call } from "./http/call.ts";
import { identityFields } from "./identity.ts";
import { hex, type Local, reasonOf } from "./local.ts";

/** Interval of probes, shorter than the timeout of an idle connection (etcd: `proberInterval`). */
const INTERVAL_MS = 4000;
/** How often the results are checked while the peer is healthy, and while it is not. */
const HEALTHY_INTERVAL_MS = 30_000;
const UNHEALTHY_INTERVAL_MS = 5000;
const CLOCK_DRIFT_MAX_MS = 1000;
/**
 * A probe without an agent opens a connection, which with TLS also takes a handshake. So after a
 * check that found the peer healthy, such probes are left out until shortly before the next check.
 */
const PROBES_SKIPPED = Math.floor(HEALTHY_INTERVAL_MS / INTERVAL_MS) - 1;
/** The weight of a new round trip in the average. Rare probes weigh more, to move it as fast. */
const WEIGHT = { usual: 1 / 8, rare: 1 / 2 };
const PROBE_BYTES_MAX = 4096;

/** The two kinds of connection to a peer, as etcd's log names them. */
export type RoundTripper = "ROUND_TRIPPER_RAFT_MESSAGE" | "ROUND_TRIPPER_SNAPSHOT";

interface Probed {
  readonly id: bigint;
  readonly urls: readonly string[];
  /** Called when the peer's guard has refused a probe. */
  readonly onRefusal?: () => void;
}

/**
 * Asks a peer for its time at intervals, to measure the round trip and the difference of the
 * clocks.
 */
export class Prober {
  readonly #local: Local;
  readonly #id: bigint;
  readonly #urls: readonly string[];
  readonly #onRefusal: Probed["onRefusal"];
  readonly #name: RoundTripper;
  readonly #agent: (() => Agent) | undefined;
  readonly #stop = new AbortController();
  readonly #timer: Timer;
  #monitor: Timer;
  #url = 0;
  #probesToSkip = 0;
  /** The average round trip, with more weight on recent ones. */
  #roundTripMs = 0;
  #clockDifferenceMs = 0;
  #isHealthy = false;
  #error: string | undefined;

  constructor(local: Local, peer: Probed, name: RoundTripper, agent?: () => Agent) {
    this.#local = local;
    this.#id = peer.id;
    this.#urls = peer.urls;
    this.#onRefusal = peer.onRefusal;
    this.#name = name;
    this.#agent = agent;
    this.#timer = every(INTERVAL_MS, () => void this.#probe()).unref();
    this.#monitor = this.#lookLater(UNHEALTHY_INTERVAL_MS);
  }

  stop(): void {
    this.#stop.abort();
    this.#timer.stop();
    this.#monitor.stop();
  }

  /**
   * Sends a probe only to deliver its header fields. It is not measured: the peer may still be
   * starting.
   */
  announce(): void {
    this.#ask(this.#urls[this.#url]!).catch(() => {});
  }

  async #probe(): Promise<void> {
    if (this.#probesToSkip > 0) return void this.#probesToSkip--;
    const weight = this.#agent === undefined ? WEIGHT.rare : WEIGHT.usual;
    const begun = performance.now();
    try {
      const then = await this.#ask(this.#urls[this.#url]!);
      this.#isHealthy = true;
      this.#error = undefined;
      this.#roundTripMs += weight * (performance.now() - begun - this.#roundTripMs);
      this.#clockDifferenceMs = Date.now() - then - this.#roundTripMs / 2;
    } catch (error) {
      this.#isHealthy = false;
      this.#error = reasonOf(error);
      this.#url = (this.#url + 1) % this.#urls.length;
    }
  }

  /** Returns the peer's time in milliseconds since 1970. */
  async #ask(url: string): Promise<number> {
    const { status, statusText, body } = await call({
      url,
      method: "GET",
      path: "/raft/probing",
      fields: identityFields(this.#local),
      agent: this.#agent?.(),
      identity: this.#local.identity,
      dialTimeoutMs: this.#local.dialTimeoutMs,
      timeoutMs: INTERVAL_MS,
      isIdempotent: true,
      bytesMax: PROBE_BYTES_MAX,
      signal: this.#stop.signal,
    });
    if (status === 412) {
      this.#onRefusal?.();
      throw new Error(bytesToText(body).trim());
    }
    if (status !== 200) {
      throw new Error(`got unexpected HTTP status code ${status} ${statusText} from ${url}`);
    }
    return parseProbe(bytesToText(body));
  }

  #lookLater(ms: number): Timer {
    return after(ms, () => this.#look()).unref();
  }

  #look(): void {
    const { logger, metrics } = this.#local;
    const facts = {
      "round-tripper-name": this.#name,
      "remote-peer-id": hex(this.#id),
      rtt: formatDuration(this.#roundTripMs),
      ...(this.#error === undefined ? {} : { error: this.#error }),
    };
    if (!this.#isHealthy) logger.warn("prober detected unhealthy status", facts);
    if (this.#clockDifferenceMs > CLOCK_DRIFT_MAX_MS) {
      const drift = { "clock-drift": formatDuration(this.#clockDifferenceMs) };
      logger.warn("prober found high clock drift", { ...facts, ...drift });
    }
    metrics.roundTripSeconds.observe(this.#id, this.#roundTripMs / 1000);
    if (this.#isHealthy && this.#agent === undefined) this.#probesToSkip = PROBES_SKIPPED;
    this.#monitor = this.#lookLater(this.#isHealthy ? HEALTHY_INTERVAL_MS : UNHEALTHY_INTERVAL_MS);
  }
}

/** Parses `{"OK":true,"Now":"2006-01-02T15:04:05.999999999Z"}`. Throws for other texts. */
export function parseProbe(text: string): number {
  const { OK: isOk, Now: now } = JSON.parse(text) as { OK?: unknown; Now?: unknown };
  // Not every engine parses dates with more digits than milliseconds.
  const then = Date.parse(String(now).replace(/(\.\d{3})\d+/, "$1"));
  if (isOk !== true || Number.isNaN(then)) throw new Error(`not a probe's answer: ${text}`);
  return then;
}
