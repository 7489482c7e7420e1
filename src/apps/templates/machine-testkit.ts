/** A machine that follows keys of a real member, and the stages of those keys. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import type { Fixture } from "../../../test/lib/clients/fixture.ts";
import { freshDir } from "../../../test/lib/processes.ts";
import { until } from "../../../test/lib/until.ts";
import {
  encodeStage,
  type FileReport,
  recordKeyOf,
  type Reporter,
  VALUES_PREFIX,
} from "../../client/rollouts/index.ts";
import { op } from "../../client/sdk/index.ts";
import { Logger } from "../../common/observe/index.ts";
import type { Drainer, HealthCheck } from "../programs/index.ts";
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
  lastReport: FileReport | undefined;
  readonly #t: TestContext;
  readonly #from: Sources;
  readonly #logger: Logger;
  /** How many reports `says` has returned. */
  #seen = 0;

  constructor(t: TestContext, { rpc }: Fixture, machine = "web1", drains?: Drainer) {
    const set = (file: FileReport): void => {
      const text = textOf(file);
      if (!file.name.endsWith("out")) return;
      this.lastReport = file;
      if (text !== this.reports.at(-1)) this.reports.push(text);
    };
    const reporter = (): Reporter => ({ set, delete() {} }) as unknown as Reporter;
    const sink = { write: (line: string) => void this.log.push(line), flush() {}, onLost() {} };
    this.#t = t;
    this.#from = {
      client: rpc,
      machine,
      catalog: () => undefined!,
      reporter,
      ...(drains && { drains }),
    };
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
  async once({ isDryRun = false, timeoutMs = 60_000 } = {}, entry: Options = {}): Promise<string> {
    let diff = "";
    const stdout = { write: (text: string) => (diff += text) };
    const options = { isDryRun, timeoutMs, stdout, logger: this.#logger };
    await renderOnce([this.#load(entry)], this.#from, options);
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
    const place = {
      target: join(this.dir, target),
      cwd: this.dir,
      stateDir: join(this.dir, "state"),
    };
    return { ...loadTemplate({ ...usual, ...place, ...options }), healthy };
  }
}

/** For example `behind`, `key`, `key, returned s1` or `staged s1, check: exit status 1`. */
function textOf({ keys, assignment, evidence, failure, takesStages }: FileReport): string {
  const parts = [
    keys[0]!.revision !== undefined && "key",
    assignment && `${assignment.kind} ${assignment.stage}`,
    evidence && (evidence.answer ? `answers ${evidence.answer}` : "held"),
    failure,
    takesStages === false && "takes no stages",
  ];
  return parts.filter(Boolean).join(", ") || "behind";
}

/**
 * Stores a stage that names no machine: of `KEY`, or of the folder `shop/` with these keys, where
 * null deletes. Its methods then write the record. Unless `holdMs` is given, no hold ever passes.
 */
export async function openStage(
  { client }: Pick<Fixture, "client">,
  values: string | Record<string, string | null>,
  { id = "s1", holdMs = 3_600_000, name = typeof values === "string" ? KEY : "shop/" } = {},
) {
  const all = Object.entries(typeof values === "string" ? { [KEY]: values } : values);
  const stored = await client.range({ prefix: name }).toArray();
  const changes = all.map(([key, value]) => {
    const base = stored.find((pair) => pair.key === key)?.modRevision ?? 0;
    return { key, base, isDelete: value === null };
  });
  const puts = all.flatMap(([key, value]) =>
    value === null ? [] : op.put(VALUES_PREFIX + key, value),
  );
  const { revision: valuesRevision } = await client
    .txn()
    .do(...puts)
    .commit();
  const pace = { batch: "1", holdMs, waitMs: 0 };
  const fixed = { name, id, changes, valuesRevision, openedAt: 1, pace, owner: "o", skipped: [] };
  const write = async (named: string[], returned: string[], ask?: string): Promise<void> => {
    await client.put(recordKeyOf(name), encodeStage({ ...fixed, batches: [named], returned, ask }));
  };
  await write([], []);
  return {
    name: (...machines: string[]) => write(machines, []),
    ask: (ask: string, ...machines: string[]) => write(machines, [], ask),
    giveBack: (...machines: string[]) => write([], machines),
  };
}

export const DOWN = { summary: "status 503", details: "status 503: a secret" };

/** A check that passes while the test says so. */
export class ManualCheck implements HealthCheck {
  isUp = true;
  withinMs = Infinity;
  intervalMs = 5;
  failures = 1;
  passes = 1;
  runs = 0;
  /** How many of the next runs fail, whatever `isUp` says. */
  flaws = 0;

  async run(): Promise<typeof DOWN | undefined> {
    this.runs++;
    if (this.flaws === 0) return this.isUp ? undefined : DOWN;
    this.flaws--;
    return DOWN;
  }

  /** Resolves after a few more runs. */
  async goesOn(): Promise<void> {
    const before = this.runs;
    await until(() => this.runs > before + 2);
  }
}
