import { after, every } from "../../../common/timers/index.ts";
import {
  type Advice,
  adviceText,
  type FlagSet,
  type Severity,
} from "../../../common/command-line/index.ts";
import type { Client } from "../../../client/core/index.ts";
import { connectionWords } from "../connection-words.ts";
import type { Ctl } from "../ctl.ts";
import { inputNote, startNote, waitNote } from "./notes.ts";
import type { Observer } from "./observer.ts";
import { obstacleAdvice } from "./obstacles.ts";

const TICK_MS = 250;
/** A wait is reported once it has lasted for so many ticks. */
const QUIET_TICKS = 6;
const STILL_TRYING = "Still trying. Ctrl-C stops the command.";

/**
 * Tells a person on standard error what a command waits for, and why it has failed. It only
 * watches: the command waits, retries and ends as it does for a script. The texts are in
 * `notes.ts`, `obstacles.ts` and `refusals.ts`.
 */
export class Narrator {
  /** The latest error of a server, for commands whose last message does not repeat it. */
  #cause = "";
  readonly #ctl: Ctl;
  readonly #command: string;
  readonly #line: FlagSet;
  readonly #observers: Observer[] = [];
  /** The first lines of what has been said, so that a wait is reported once. */
  readonly #said = new Set<string>();
  /** The reported obstacle of each client that still has one. */
  readonly #warnings = new Map<Observer, Advice>();
  #hasOwnDisplay: boolean;
  #outputs = 0;

  /** `command` is the whole name without the program's, such as "lease grant". */
  constructor(ctl: Ctl, command: string, line: FlagSet) {
    this.#ctl = ctl;
    this.#command = command;
    this.#line = line;
    this.#hasOwnDisplay = command === "top";
  }

  /** Says what to type, if the command is going to read from a terminal. */
  prompt(): void {
    const note = inputNote(this.#command, this.#line);
    if (note && (this.#ctl.io.stdin as Partial<NodeJS.ReadStream>).isTTY) this.say("Note", note);
  }

  say(severity: Severity, [what, ...lines]: Advice): void {
    if (severity !== "Error" && this.#said.has(what)) return;
    this.#said.add(what);
    const { io, env } = this.#ctl;
    const advice: Advice = [what, ...lines.map((line) => this.#forThisCluster(line))];
    this.#ctl.err(adviceText(severity, advice, { out: io.stderr, env }));
  }

  /** Adds the connection flags to a suggested command, which would otherwise go to another cluster. */
  #forThisCluster(line: string): string {
    if (!line.startsWith("$ quordctl ")) return line;
    return line
      .split(" ")
      .toSpliced(2, 0, ...connectionWords(this.#ctl))
      .join(" ");
  }

  noteError(message: string): void {
    this.#cause = message;
  }

  /** A command that keeps printing is not waiting. */
  noteOutput(): void {
    this.#outputs++;
  }

  /** Ends the reports of waits, which would break into a line of progress. */
  noteProgress(): void {
    this.#hasOwnDisplay = true;
  }

  /** Reports a long wait on a stream. `follow` cannot tell such a wait from an idle watch. */
  noteWait(work: Promise<unknown>, note: string): void {
    const timer = after(QUIET_TICKS * TICK_MS, () => {
      if (this.#warnings.size === 0) this.say("Note", [note]);
    });
    void Promise.allSettled([work]).then(() => timer.stop());
  }

  /** Reports the waits of a client until it is closed. */
  follow(client: Client, observer: Observer): void {
    this.#observers.push(observer);
    const note = startNote(this.#command, this.#line);
    if (note && this.#ctl.isResultSeen) this.say("Note", note);
    let [ticks, outputs] = [0, this.#outputs];
    const timer = every(TICK_MS, () => {
      if (client.isClosed || this.#hasOwnDisplay) return timer.stop();
      const { awaited, isRefused } = observer;
      ticks = awaited !== undefined && outputs === this.#outputs ? ticks + 1 : 0;
      outputs = this.#outputs;
      if (isRefused || (ticks > 0 && ticks % QUIET_TICKS === 0)) void this.#reportWait(observer);
      else if (client.isConnected && awaited === undefined) this.#withdraw(observer);
    }).unref();
  }

  async #reportWait(observer: Observer): Promise<void> {
    const obstacle = await observer.obstacle();
    if (obstacle === undefined) {
      const { awaited } = observer;
      if (awaited === undefined) return;
      this.#warnings.delete(observer);
      return this.say("Note", waitNote(this.#command, awaited));
    }
    const advice = obstacleAdvice(obstacle);
    this.#warnings.set(observer, advice);
    this.say("Warning", [...advice, STILL_TRYING]);
  }

  #withdraw(observer: Observer): void {
    if (!this.#warnings.delete(observer)) return;
    this.say("Note", ["The server answers now."]);
    this.#said.clear();
  }

  /** Explains the error that ends the command. Returns false if it has no advice on that error. */
  async explain(message: string): Promise<boolean> {
    const { NO_ANSWER, refusalAdvice } = await import("./refusals.ts");
    const isSummary = /^(endpoint|defrag)/.test(this.#command) || message.startsWith("watch is");
    const reason = (isSummary && this.#cause) || message;
    const obstacle = NO_ANSWER.test(reason) ? await this.#obstacle() : undefined;
    const advice: Advice | undefined = obstacle
      ? [...obstacle, ...(/^(context|rpc error)/.test(reason) ? [] : [`Details: ${reason}`])]
      : refusalAdvice(this.#command, reason, this.#line.args);
    if (advice !== undefined) this.say("Error", advice);
    return advice !== undefined;
  }

  async #obstacle(): Promise<Advice | undefined> {
    for (const observer of this.#observers) {
      const obstacle = await observer.obstacle();
      const advice = obstacle ? obstacleAdvice(obstacle) : this.#warnings.get(observer);
      if (advice === undefined) continue;
      const told: Advice = this.#said.has(advice[0]) ? [`Gave up. ${advice[0]}`] : advice;
      const isInDoubt = observer.hasConnected && this.#command !== "get";
      return isInDoubt ? [...told, "A write that was sent may still be applied."] : told;
    }
    return undefined;
  }
}
