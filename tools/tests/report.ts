/** The output of `npm test`: node:test's own, a line for each process that ends, and a summary. */
import { Readable } from "node:stream";
import { spec, type TestEvent } from "node:test/reporters";

export interface ReportOptions {
  /** The files of each process, by the script that node:test was given for it. */
  readonly groups: ReadonlyMap<string, readonly string[]>;
  /** Whether tests that pass are listed. Failures and skips always are. */
  readonly isVerbose: boolean;
}

export class Report {
  readonly #options: ReportOptions;
  readonly #failedGroups: (readonly string[])[] = [];
  #ended = 0;
  #passed = 0;
  #failed = 0;

  constructor(options: ReportOptions) {
    this.#options = options;
  }

  async *textOf(events: AsyncIterable<TestEvent>): AsyncIterable<string> {
    yield* Readable.from(this.#shown(events)).compose(new spec());
    yield "\n";
    for (const files of this.#failedGroups) yield `FAILED: npm test -- ${files.join(" ")}\n`;
    yield `${this.#passed} passed, ${this.#failed} failed\n`;
  }

  async *#shown(events: AsyncIterable<TestEvent>): AsyncIterable<TestEvent> {
    for await (const event of events) {
      if (isFailure(event)) this.#failed++;
      // The last summary is that of the whole run.
      if (event.type === "test:summary") this.#passed = event.data.counts.passed;
      if (this.#options.isVerbose || !isRoutine(event)) yield event;
      const message = this.#progress(event);
      if (message !== undefined) yield { type: "test:stdout", data: { file: "", message } };
    }
  }

  /** node:test holds results back until all earlier processes have ended, but not this event. */
  #progress({ type, data }: TestEvent): string | undefined {
    if (type !== "test:complete" || data.details.type === "suite") return undefined;
    const { groups } = this.#options;
    const files = groups.get(data.name);
    if (files === undefined) return undefined;
    const { passed, duration_ms: ms } = data.details;
    if (!passed) this.#failedGroups.push(files);
    const name = files.length === 1 ? files[0] : `${files[0]} and ${files.length - 1} more`;
    const verdict = `${passed ? "passed" : "FAILED"} in ${(ms / 1000).toFixed(1)} s`;
    return `[${++this.#ended}/${groups.size}] ${name}: ${verdict}\n`;
  }
}

/** Unlike node:test's own count, this includes a file that cannot be loaded, and a failed hook. */
function isFailure({ type, data }: TestEvent): boolean {
  if (type !== "test:fail" || data.todo !== undefined) return false;
  return (data.details.error as { failureType?: string }).failureType !== "subtestsFailed";
}

function isRoutine({ type, data }: TestEvent): boolean {
  if (type === "test:pass") return data.skip === undefined && data.todo === undefined;
  return type === "test:start";
}
