/** A machine that copies one key from a real member, and the stage of that key. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import type { Fixture } from "../../../test/lib/clients/fixture.ts";
import { freshDir } from "../../../test/lib/processes.ts";
import { until } from "../../../test/lib/until.ts";
import {
  encodeStage,
  fileKeyOf,
  type FileReport,
  recordKeyOf,
  type Reporter,
  sha256Of,
} from "../../client/rollouts/index.ts";
import { Logger } from "../../common/observe/index.ts";
import type { HealthCheck, Unhealthy } from "./health.ts";
import type { Sources } from "./inputs.ts";
import { renderOnce } from "./once.ts";
import { type LoadedTemplate, loadTemplate, type TemplateOptions } from "./options.ts";
import { type RunningTemplate, startTemplates } from "./runner.ts";

export const KEY = "shop/app";

/** Both commands record the file that they get. `check` refuses "bad", and `reload` "crash". */
const CHECK = ["sh", "-c", "cat {file} >> checks; ! grep -q bad {file}"];
const RELOAD = ["sh", "-c", "cat out >> reloads; ! grep -q crash out"];

type Options = Partial<TemplateOptions> & { readonly healthy?: HealthCheck };

export class Machine {
  readonly dir = freshDir();
  readonly log: string[] = [];
  /** Each different thing that was said about the file `out`, also if it was only true briefly. */
  readonly reports: string[] = [];
  readonly #t: TestContext;
  readonly #from: Sources;
  readonly #logger: Logger;
  /** How many reports `says` has returned. */
  #seen = 0;

  constructor(t: TestContext, { rpc }: Fixture, machine = "web1") {
    const set = (file: FileReport): void => {
      const text = textOf(file);
      if (file.name.endsWith("out") && text !== this.reports.at(-1)) this.reports.push(text);
    };
    const reporter = (): Reporter => ({ set, delete() {} }) as unknown as Reporter;
    const sink = { write: (line: string) => void this.log.push(line), flush() {}, onLost() {} };
    this.#t = t;
    this.#from = { client: rpc, machine, catalog: () => undefined!, reporter };
    this.#logger = new Logger({ level: "info", sinks: [sink] });
  }

  /** Starts a batch, and returns its first template. */
  start(first: Options = {}, ...others: Options[]): RunningTemplate {
    const batch = [first, ...others].map((options) => this.#load(options));
    const running = startTemplates(batch, this.#from, this.#logger)[0]!;
    this.#t.after(() => running.close());
    return running;
  }

  /** Resolves with the diff of a dry run. */
  async once({ isDryRun = false, timeoutMs = 60_000 } = {}): Promise<string> {
    let diff = "";
    const stdout = { write: (text: string) => (diff += text) };
    const options = { isDryRun, timeoutMs, stdout, logger: this.#logger };
    await renderOnce([this.#load({})], this.#from, options);
    return diff;
  }

  read(name: string): string {
    const path = join(this.dir, name);
    return existsSync(path) ? readFileSync(path, "utf8") : "";
  }

  write(name: string, text: string): void {
    writeFileSync(join(this.dir, name), text);
  }

  /** Waits for a report. Resolves with all reports since the last call. */
  async says(wanted: string | RegExp): Promise<string[]> {
    const is = (text = ""): boolean =>
      typeof wanted === "string" ? text === wanted : wanted.test(text);
    await until(() => is(this.reports.at(-1))).catch(() => {
      throw new Error(`no report was ${wanted}: ${this.reports.join(" | ")}`);
    });
    const news = this.reports.slice(this.#seen);
    this.#seen = this.reports.length;
    return news;
  }

  #load({ healthy, target = "out", ...options }: Options): LoadedTemplate {
    const usual = { key: KEY, stages: true, check: CHECK, reload: RELOAD, delayMs: 5 };
    const place = { target: join(this.dir, target), cwd: this.dir };
    return { ...loadTemplate({ ...usual, ...place, ...options }), healthy };
  }
}

/** For example `behind`, `key`, `key, returned s1` or `staged s1, check: exit status 1`. */
function textOf({ keys, assignment, failure, takesStages }: FileReport): string {
  const parts = [
    keys[0]!.revision !== undefined && "key",
    assignment && `${assignment.kind} ${assignment.stage}`,
    failure,
    takesStages === false && "takes no stages",
  ];
  return parts.filter(Boolean).join(", ") || "behind";
}

/** Stores a staged file that names no machine. `name` and `giveBack` then write the record. */
export async function openStage({ client }: Fixture, file: string, id = "s1") {
  const [key] = await client.range({ prefix: KEY }).toArray();
  const write = async (named: string[], returned: string[]): Promise<void> => {
    const pace = { batch: "1", holdMs: 0, waitMs: 0 };
    const fixed = { id, sha256: sha256Of(Buffer.from(file)), openedAt: 1, pace, owner: "o" };
    const record = { ...fixed, base: key!.modRevision, batches: [named], returned, skipped: [] };
    await client.put(recordKeyOf(KEY), encodeStage(record));
  };
  await write([], []);
  await client.put(fileKeyOf(KEY), file);
  return {
    name: (...machines: string[]) => write(machines, []),
    giveBack: (...machines: string[]) => write([], machines),
  };
}

/** A check whose verdicts the test gives. `waits` has one function for each start of the check. */
export function manualCheck(withinMs = Infinity) {
  const waits: ((failure?: Unhealthy) => void)[] = [];
  const healthy: HealthCheck = {
    withinMs,
    run: async (_, onVerdict) => void waits.push(onVerdict),
  };
  const wait = async (number: number): Promise<(failure?: Unhealthy) => void> => {
    await until(() => waits.length >= number);
    return waits[number - 1]!;
  };
  return { healthy, waits, wait };
}
