import { backoffMs } from "../../common/base/index.ts";
import {
  type Answer,
  type Answers,
  type MemberList,
  type Presence,
  type Report,
  reportFromJson,
  type Wait,
  waits,
} from "../../state/member-list/index.ts";
import type { TimePort } from "../../consensus/member/index.ts";
import { fetchReport } from "../../consensus/peer/index.ts";
import { routeTo } from "../bootstrap/index.ts";
import type { Config } from "../config/index.ts";
import type { Damage } from "../data-dir/index.ts";
import type { ListFile } from "./list-file.ts";
import type { LoggerPort } from "./ports.ts";
import { obstacleOf, presenceOf, type ProcessState, readinessOf } from "./process-state.ts";

/** A round of questions ends after this time, and whoever has not answered counts as silent. */
export const ANSWER_MS = 3000;
/** How long an ordinary start waits for a peer that hangs. The running member asks again. */
export const START_ANSWER_MS = 1000;
/** The pauses between rounds. They grow while the member waits for the same thing. */
export const PAUSES = { firstMs: 100, maxMs: 1000 };
/** Elections and starts take a moment, so only a longer wait is logged. */
const LOG_AFTER_MS = 2000;
const LOG_AGAIN_MS = 60_000;

/** The answer of a peer that has missed the limit of a round. */
export const LATE: Answer = { state: "silent", reason: "it has not answered in time" };

/** Returns a function that asks a peer URL who is there, with the TLS of raft's messages. */
export function askPeer(config: Config): (url: string) => Promise<Answer> {
  const route = { ...routeTo([], config), timeoutMs: ANSWER_MS };
  return async (url) => {
    const reply = await fetchReport({ ...route, urls: [url] });
    if (reply.kind === "value") return reportFromJson(reply.value);
    const reason = reply.kind === "unreached" ? reply.reason : reply.failure.message;
    return { state: "silent", reason };
  };
}

/** The content of the page `/members-file`. */
export interface Situation {
  readonly name: string;
  /** A process that stands by with its data shows as a member that is starting. */
  readonly state: Exclude<ProcessState["kind"], "standby">;
  /** Set from the start of a member until it serves clients. */
  readonly isStarting: boolean;
  /** Set once the member has met the rule of `state/member-list/ready.ts`. */
  readonly isReady: boolean;
  readonly waiting: Wait | undefined;
  /** How often this process has given up damaged data. */
  readonly repairs: number;
}

export interface ObserverOptions {
  readonly name: string;
  readonly processId: bigint;
  readonly file: Pick<ListFile, "list" | "problem">;
  readonly ask: (url: string) => Promise<Answer>;
  readonly time: Pick<TimePort, "now" | "sleep">;
  readonly logger: LoggerPort;
}

/** Asks the peers in rounds, and keeps what this process says about itself, in all its states. */
export class Observer {
  readonly #options: ObserverOptions;
  /** Only `lifecycle.ts` changes it, through `enter` and `update`. */
  #state: ProcessState = { kind: "empty" };
  #wait: Wait | undefined;
  /** The reason that was shown at the last pause. */
  #lastReason: string | undefined;
  #repairs = 0;
  #rounds = 0;
  #logAt = 0;

  constructor(options: ObserverOptions) {
    this.#options = options;
  }

  get name(): string {
    return this.#options.name;
  }

  get list(): MemberList {
    return this.#options.file.list;
  }

  /** What this process answers its peers. */
  get report(): Report | undefined {
    const presence = presenceOf(this.#state);
    return presence && this.reportOf(presence);
  }

  reportOf<P extends Presence>(presence: P): Report<P> {
    return { ...presence, name: this.name, list: this.list, processId: this.#options.processId };
  }

  get damage(): Damage | undefined {
    return this.#state.kind === "damaged" ? this.#state.damage : undefined;
  }

  get situation(): Situation {
    const { kind } = this.#state;
    const readiness = readinessOf(this.#state);
    return {
      name: this.name,
      state: kind === "standby" ? "member" : kind,
      isStarting: readiness === "starting",
      isReady: readiness === "ready",
      waiting: this.#shown(),
      repairs: this.#repairs,
    };
  }

  /** Any wait but that for the leader tells a person more than that the member is not ready. */
  #shown(): Wait | undefined {
    const wait = this.#wait;
    return wait === undefined || wait.reason === "leader"
      ? (obstacleOf(this.#state) ?? wait)
      : wait;
  }

  /** Changes the state, and forgets the wait of the last one. */
  enter(state: ProcessState): void {
    if (this.#state.kind === "damaged" && state.kind === "empty") this.#repairs++;
    this.#state = state;
    this.#wait = this.#lastReason = undefined;
  }

  /** Changes the details of the state. The wait stays. */
  update(state: ProcessState): void {
    this.#state = state;
  }

  /**
   * Asks all `urls` at once. For those among `ownUrls`, it takes this process's own report.
   * `limitMs` ends the round before the usual time.
   */
  async ask(
    urls: readonly string[],
    ownUrls: readonly string[],
    limitMs?: number,
  ): Promise<Answers> {
    const limits =
      limitMs === undefined ? [] : [this.#options.time.sleep(limitMs).then(() => LATE)];
    const ask = async (url: string): Promise<[string, Answer]> => {
      const own = ownUrls.includes(url) ? this.report : undefined;
      return [url, own ?? (await Promise.race([this.#options.ask(url), ...limits]))];
    };
    return new Map(await Promise.all(urls.map(ask)));
  }

  /** Records what the process waits for, or that it waits for nothing, and pauses for a round. */
  async pause(wait: Wait | undefined): Promise<void> {
    const { file, time, logger } = this.#options;
    this.#wait = file.problem === undefined ? wait : waits.badFile(file.problem);
    const shown = this.#shown();
    if (shown?.reason !== this.#lastReason) {
      this.#rounds = 0;
      this.#logAt = time.now() + LOG_AFTER_MS;
    }
    this.#lastReason = shown?.reason;
    if (shown !== undefined && time.now() >= this.#logAt) {
      this.#logAt = time.now() + LOG_AGAIN_MS;
      const { reason, text, advice } = shown;
      logger.warn("waiting to follow the members file", { reason, waiting: text, advice });
    }
    await time.sleep(backoffMs(PAUSES, this.#rounds++));
  }

  /** Gives the result of `work`, and shows `wait` while that takes longer than a peer may. */
  async during<T>(work: Promise<T>, wait: Wait): Promise<T> {
    const done = work.then(() => true);
    let pause = this.#options.time.sleep(ANSWER_MS);
    while (!(await Promise.race([done, pause]))) pause = this.pause(wait);
    return work;
  }

  /** Records that a step was taken, after which the next rounds come soon. */
  advance(): void {
    this.#rounds = 0;
  }
}
