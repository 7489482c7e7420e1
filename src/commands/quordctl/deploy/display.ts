import { formatDuration } from "../../../common/base/index.ts";
import { Progress } from "../../../common/command-line/index.ts";
import { every } from "../../../common/timers/index.ts";
import type { DeployEvent } from "../../../client/deploys/index.ts";
import type { Ctl } from "../ctl.ts";
import { readableTime } from "../printers/age.ts";
import { namesOf, oneLine, say, wordsFor } from "./messages.ts";

const TICK_MS = 250;
/** The line of progress must leave room for the reason. */
const AWAITED_SHOWN_MAX = 2;

type Waiting = Extract<DeployEvent, { kind: "waiting" }>;

/**
 * Shows the events of a deployment. Each step gets a line that stays. At a terminal, one more line
 * says what the command waits for, and is overwritten. JSON has one object for each event.
 */
export class Display {
  readonly #ctl: Ctl;
  readonly #name: string;
  readonly #isLive: boolean;
  #progress: Progress | undefined;
  #timer: { stop(): void } | undefined;
  #step = "";
  #stepAt = 0;
  #status: (() => string) | undefined;

  constructor(ctl: Ctl, name: string) {
    this.#ctl = ctl;
    this.#name = name;
    this.#isLive = ctl.format === "simple" && ctl.io.stderr.isTTY === true;
  }

  /** Prints a line of the simple format. */
  line(text: string): void {
    this.#progress?.clear();
    if (this.#ctl.format === "simple") this.#ctl.out(`${text}\n`);
  }

  /** Prints a line of the JSON format. */
  json(event: string, fields: object): void {
    if (this.#ctl.format === "json") this.#ctl.out(`${JSON.stringify({ event, ...fields })}\n`);
  }

  show(event: DeployEvent): void {
    const { kind, ...fields } = event;
    this.json(kind, fields);
    switch (event.kind) {
      case "batch":
        this.begin(`Batch ${event.number} of ${event.count}`);
        return this.line(`${this.#step}: ${namesOf(event.machines)}`);
      case "returning":
        this.begin("Going back");
        return this.line(`Going back: ${namesOf(event.machines)}`);
      case "committed": {
        const { keyHas, file } = wordsFor(this.#name);
        this.begin("Rollout");
        return this.line(`${keyHas} the ${file}, at revision ${event.revision}.`);
      }
      case "storing":
        return this.#showParts("Storing the files in parts");
      case "writing":
        return this.#showParts("Changing the keys in parts");
      case "overtaken":
        return this.line(`  somebody has written: ${namesOf(event.keys)}`);
      case "waiting":
        return this.#showWaiting(event);
      case "holding":
        return this.#showHold(event.holdMs);
      case "failed":
        return this.line(`  failed: ${oneLine(`${event.machine} (${event.reason})`)}`);
      case "dropped":
        this.#progress?.clear();
        return say(this.#ctl, "Warning", [
          `${event.machine} is left out: it ${event.reason}`,
          "If it returns, it gets the files when the keys change.",
        ]);
    }
  }

  /** Begins a step, whose name the line of progress then has. */
  begin(step: string): void {
    this.stop();
    [this.#step, this.#stepAt, this.#status] = [step, performance.now(), undefined];
    if (!this.#isLive) return;
    this.#ctl.narrator?.noteProgress();
    const show = (): string => this.#status?.() ?? `waiting ${this.#waited()} for the machines`;
    const { io, format } = this.#ctl;
    const progress = new Progress({ out: io.stderr, format, what: step, total: undefined, show });
    [this.#progress, this.#timer] = [progress, every(TICK_MS, () => progress.update(0))];
  }

  /** Removes the line of progress. */
  stop(): void {
    this.#timer?.stop();
    this.#progress?.clear();
  }

  #waited(): string {
    return readableTime(performance.now() - this.#stepAt);
  }

  #showParts(step: string): void {
    this.begin(step);
    this.#status = () => this.#waited();
    this.line(`${step}.`);
  }

  #showWaiting({ machines }: Waiting): void {
    const names = machines.map(({ machine }) => machine);
    const awaited = `${namesOf(names, AWAITED_SHOWN_MAX)} (${oneLine(machines[0]!.reason)})`;
    // A large batch has many of these events, and a log needs only the first.
    if (!this.#isLive && this.#status === undefined) this.line(`  waiting for ${awaited}`);
    this.#status = () => `waiting ${this.#waited()} for ${awaited}`;
  }

  #showHold(holdMs: number): void {
    if (!this.#isLive) this.line(`  current, holding for ${formatDuration(holdMs)}`);
    const endsAt = performance.now() + holdMs;
    this.#status = () => {
      const seconds = Math.ceil((endsAt - performance.now()) / 1000);
      if (seconds <= 0)
        return "current, waiting until each machine has been healthy for the whole hold";
      return `current, holding for ${readableTime(seconds * 1000)}`;
    };
  }
}
