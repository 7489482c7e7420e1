import type { Logger } from "../../common/observe/index.ts";
import { sleep } from "../../common/timers/index.ts";
import type { ServerCall } from "../../wire/grpc/index.ts";
import { fail } from "../../wire/proto/index.ts";
import { type Client, Deadline, health, StatusError } from "../../client/core/index.ts";

const POLL_MS = 500;
/**
 * While the cluster is healthy and no stream requires a leader, only every tenth tick polls: only
 * the log and a metric depend on the result.
 */
const IDLE_TICKS_PER_POLL = 10;
const ATTEMPT_MS = 1_000;
const ANSWER_MS = 5_000;
/**
 * Streams end after this many polls without a leader. Members wait as long, so that an ordinary
 * election ends no stream.
 */
const LEADERLESS_POLLS_MAX = 6;

type State = "serving" | "leaderless" | "unreachable";

/** Follows the state of the cluster, logs its changes, and ends streams that need a leader. */
export class Monitor {
  state: State | undefined;
  readonly #client: Client;
  readonly #logger: Logger;
  readonly #needLeader = new Set<ServerCall>();

  constructor(client: Client, logger: Logger) {
    this.#client = client;
    this.#logger = logger;
  }

  /** Ends the call when the members have had no leader for a while. */
  requireLeader(call: ServerCall): void {
    this.#needLeader.add(call);
  }

  async run(signal: AbortSignal): Promise<void> {
    for (let tick = 0, leaderless = 0; !signal.aborted; await sleep(POLL_MS, signal)) {
      const isIdle = this.state === "serving" && this.#needLeader.size === 0;
      if (isIdle && ++tick % IDLE_TICKS_PER_POLL !== 0) continue;
      await this.#poll(signal);
      leaderless = this.state === "leaderless" ? leaderless + 1 : 0;
      for (const call of this.#needLeader) {
        if (leaderless >= LEADERLESS_POLLS_MAX) call.end(fail("noLeader"));
        if (!call.isOpen) this.#needLeader.delete(call);
      }
    }
  }

  async #poll(signal: AbortSignal): Promise<void> {
    const limits = { signal, deadline: Deadline.in(ANSWER_MS), attemptMs: ATTEMPT_MS };
    try {
      await this.#client.call(health, {}, { ...limits, requireLeader: true });
      this.#enter("serving");
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      if (error.is("noLeader")) this.#enter("leaderless");
      else if (!signal.aborted)
        this.#enter(error.isOutage ? "unreachable" : "serving", error.message);
    }
  }

  #enter(state: State, error?: string): void {
    if (state === this.state) return;
    this.state = state;
    const logger = this.#logger;
    const { endpoints } = this.#client;
    if (state === "serving") logger.info("the cluster is reachable", { endpoints });
    else if (state === "leaderless") logger.warn("no reachable member has a leader", { endpoints });
    else logger.warn("no member is reachable", { endpoints, error });
  }
}
