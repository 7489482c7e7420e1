import { after, type Timer } from "../../../common/timers/index.ts";
import { CODE } from "../../../wire/proto/index.ts";
import {
  type Client,
  type ConnectionEvent,
  type FailedAttempt,
  isTlsRefusal,
} from "../../core/index.ts";
import type { ClientOptions, ConnectionState, LogEntry } from "../api/connection.ts";
import { type QuordError, UnavailableError } from "../api/errors.ts";
import { notify } from "../failures.ts";

/**
 * The pause before a disconnected client connects again without a call. It is longer than the
 * balancer's pauses, so that these attempts alone do not keep the process alive.
 */
const RECONNECT_MS = 2_000;
/** A client that has never connected in this time probably has wrong endpoints. */
const FIRST_CONNECTION_MS = 10_000;
/** A failure that goes on is logged again after this time. */
const REPEAT_MS = 60_000;
/** At this number of different failures, all are forgotten and may be logged again. */
const REMEMBERED_MAX = 256;

type Listeners = Pick<ClientOptions, "log" | "onStateChange">;

/** Turns the events of a client's connections into its state, its last error and its log. */
export class Monitor {
  state: ConnectionState = "idle";
  lastError: QuordError | undefined;
  readonly #listeners: Listeners;
  readonly #loggedAt = new Map<string, number>();
  #reconnect: Timer | undefined;
  #firstConnection: Timer | undefined;
  /**
   * True from a failure of the level `error`, while the client is not connected, until a connection
   * opens. Meanwhile mere outages do not replace `lastError`.
   */
  #isMisconfigured = false;

  constructor({ log, onStateChange }: Listeners) {
    this.#listeners = { log, onStateChange };
  }

  connectionChanged(event: ConnectionEvent, rpc: Client): void {
    if (this.state === "closed") return;
    const { endpoint, ip } = event.target;
    const server = ip === undefined ? endpoint : `${endpoint} (${ip})`;
    if (event.kind === "dialing") return this.#dialing();
    if (event.kind === "opened") return this.#opened(server);
    const failure = event.kind === "lost" ? "lost the connection" : "cannot connect";
    const level = isTlsRefusal(event.reason) ? "error" : "warn";
    this.failed(level, `${failure} to ${server}: ${event.reason}`);
    if (rpc.isConnected) return;
    this.#enter("disconnected");
    // A program that only waits for `state` to change makes no call, so this timer reconnects.
    this.#reconnect?.stop();
    this.#reconnect = after(RECONNECT_MS, () => rpc.connect()).unref();
  }

  /**
   * Logs only the lack of a leader. Callers get most other errors themselves, but their calls
   * silently wait for a leader.
   */
  attemptFailed({ error, peer }: FailedAttempt): void {
    if (error.is("noLeader"))
      this.failed("warn", `${peer?.remote} refuses calls: ${error.message}`);
  }

  failed(level: "warn" | "error", message: string): void {
    const error = new UnavailableError(message, CODE.unavailable, false);
    if (level === "error" || !this.#isMisconfigured) this.lastError = error;
    this.#isMisconfigured ||= level === "error" && this.state !== "connected";
    if (this.#isNew(message)) this.log({ level, message, error });
  }

  log(entry: LogEntry): void {
    if (this.state !== "closed") notify(this.#listeners.log ?? warnOfErrors, entry);
  }

  close(): void {
    this.#reconnect?.stop();
    this.#firstConnection?.stop();
    this.#enter("closed");
  }

  #dialing(): void {
    if (this.state !== "idle") return;
    this.#enter("connecting");
    this.#firstConnection = after(FIRST_CONNECTION_MS, () => {
      const error = this.lastError;
      const message = `no member was reached yet: ${error?.message ?? "no answer"}`;
      if (!this.#isMisconfigured) this.log({ level: "error", message, error });
    }).unref();
  }

  #opened(server: string): void {
    this.#firstConnection?.stop();
    this.#isMisconfigured = false;
    if (this.state === "disconnected") this.#loggedAt.clear();
    this.log({ level: "info", message: `connected to ${server}` });
    this.#enter("connected");
  }

  #enter(state: ConnectionState): void {
    if (state === this.state) return;
    this.state = state;
    notify(this.#listeners.onStateChange, state);
  }

  #isNew(message: string): boolean {
    // The local port, and the time in an error about a certificate, differ between attempts.
    const key = message.replace(/:\d+->|current time \S+/, "");
    const now = performance.now();
    if (now - (this.#loggedAt.get(key) ?? -Infinity) < REPEAT_MS) return false;
    if (this.#loggedAt.size >= REMEMBERED_MAX) this.#loggedAt.clear();
    this.#loggedAt.set(key, now);
    return true;
  }
}

function warnOfErrors({ level, message }: LogEntry): void {
  if (level === "error") process.emitWarning(message, "QuordWarning");
}
