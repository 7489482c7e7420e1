/** A template with its own folder, prefix and service, on a real member. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join, relative } from "node:path";
import type { TestContext } from "node:test";
import { StateFolder } from "../../../../src/apps/targets/index.ts";
import {
  type LoadedTemplate,
  loadTemplate,
  renderOnce,
  type RunningTemplate,
  type Sources,
  startTemplates,
  type TemplateOptions,
} from "../../../../src/apps/templates/index.ts";
import type { Client } from "../../../../src/client/core/index.ts";
import { Catalog } from "../../../../src/client/directory/index.ts";
import { Reporter } from "../../../../src/client/rollouts/index.ts";
import type { KeySpace } from "../../../../src/client/sdk/index.ts";
import { Space } from "../../../../src/client/sdk/space.ts";
import { Logger } from "../../../../src/common/observe/index.ts";
import type { ClusterNode } from "../../../lib/cluster/node.ts";
import { freshDir } from "../../../lib/processes.ts";
import { until } from "../../../lib/until.ts";
import { clientOf } from "../../../lib/clients/fixture.ts";

/** Adds the file `out` to the file `reloads`, unless the file `broken` exists. */
export const RELOAD = ["sh", "-c", "test ! -e broken && cat out >> reloads"];

export class Fixture {
  readonly dir = freshDir();
  readonly target = join(this.dir, "out");
  readonly service = basename(this.dir).toLowerCase();
  readonly prefix = `${this.service}/`;
  readonly store: KeySpace;
  /** The keys under the prefix. */
  readonly keys: KeySpace;
  readonly log: string[] = [];
  catalog: Catalog;
  readonly #t: TestContext;
  readonly #client: Client;

  /** The template is `{{ keys.a }}` and a line end, until `source` is written anew. */
  constructor(t: TestContext, member: ClusterNode) {
    this.#t = t;
    this.store = clientOf(t, member);
    this.keys = this.store.namespace(this.prefix);
    this.#client = Space.coreOf(this.store).rpc;
    this.catalog = this.#newCatalog();
    t.after(() => this.catalog.close());
    this.write("source", "{{ keys.a }}\n");
  }

  /** The new catalog begins with the cache file of the old one. */
  async restartCatalog(): Promise<void> {
    await this.catalog.close();
    this.catalog = this.#newCatalog();
  }

  write(name: string, text: string): void {
    writeFileSync(join(this.dir, name), text);
  }

  read(name: string): string | undefined {
    const path = join(this.dir, name);
    return existsSync(path) ? readFileSync(path, "utf8") : undefined;
  }

  /** The path of one of the agent's own files for `out`, from `dir` on. */
  async own(name: "reload" | "services"): Promise<string> {
    const state = new StateFolder(this.load().target);
    await state.make();
    return relative(this.dir, await state.pathOf(name));
  }

  /** Waits until a file has a text. */
  shows(name: string, text: string): Promise<void> {
    return until(() => this.read(name) === text);
  }

  async register(address: string): Promise<void> {
    await this.store.put(`services/${this.service}/${address}`, JSON.stringify({ Addr: address }));
  }

  async withdraw(address: string): Promise<void> {
    await this.store.delete(`services/${this.service}/${address}`);
  }

  load(options: Partial<TemplateOptions> = {}): LoadedTemplate {
    const { dir: cwd, target, prefix } = this;
    const source = join(cwd, "source");
    const stateDir = join(cwd, "state");
    return loadTemplate({ source, target, prefix, cwd, stateDir, delayMs: 5, ...options });
  }

  start(options: Partial<TemplateOptions> = {}): RunningTemplate {
    return this.startGroup([options])[0]!;
  }

  startGroup(group: readonly Partial<TemplateOptions>[]): RunningTemplate[] {
    const running = startTemplates(
      group.map((one) => this.load(one)),
      this.#sources(),
      this.#logger(),
    );
    this.#t.after(() => running[0]!.close());
    return running;
  }

  /** Resolves with the diff of a dry run. */
  async once(
    options: Partial<TemplateOptions> = {},
    how: { timeoutMs?: number; isDryRun?: boolean } = {},
  ): Promise<string> {
    let diff = "";
    const once = { timeoutMs: 60_000, stdout: { write: (text: string) => (diff += text) }, ...how };
    await renderOnce([this.load(options)], this.#sources(), { ...once, logger: this.#logger() });
    return diff;
  }

  #logger(): Logger {
    const sink = { write: (line: string) => void this.log.push(line), flush() {}, onLost() {} };
    return new Logger({ level: "info", sinks: [sink] });
  }

  #sources(): Sources {
    return {
      client: this.#client,
      machine: "m",
      catalog: () => this.catalog,
      reporter: () => this.#reporter(),
    };
  }

  #reporter(): Reporter {
    const reporter = new Reporter(this.#client, { machine: "m", ttlSeconds: 60, onError() {} });
    this.#t.after(() => reporter.close());
    return reporter;
  }

  #newCatalog(): Catalog {
    return new Catalog(this.#client, { cacheFile: join(this.dir, "cache/catalog"), onError() {} });
  }
}

/** Waits until a template has a certain problem. */
export function fails(running: RunningTemplate, problem: RegExp): Promise<void> {
  return until(() => problem.test(running.problem ?? ""));
}
