/** A real `quord agent`, with its file in a directory of its own. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { stringify } from "yaml";
import { serverProgram } from "./binaries.ts";
import { endWithUs, freshDir, type Ran, run } from "./processes.ts";
import { until } from "./until.ts";

/** The text of the agent's file, or an object that is written as YAML. */
export type AgentFile = string | object;

export class AgentProcess {
  /** Relative paths in the file begin here. */
  readonly dir = freshDir();
  readonly file = join(this.dir, "agent.yaml");
  /** All that the present or last process has printed. */
  log = "";
  #child: ChildProcess | undefined;
  #closed: Promise<unknown> | undefined;

  constructor(contents: AgentFile) {
    this.write(contents);
  }

  get pid(): number {
    return this.#child!.pid!;
  }

  write(contents: AgentFile): void {
    writeFileSync(this.file, typeof contents === "string" ? contents : stringify(contents));
  }

  /**
   * Resolves when the agent's ports are open. A `wrapper`, such as `nohup`, must `exec` the agent,
   * so that the pid stays the same.
   */
  async start(wrapper: readonly string[] = []): Promise<this> {
    const [program, ...args] = [...wrapper, serverProgram("quord"), "agent", "--config", this.file];
    const child = (this.#child = spawn(program, args, { stdio: ["ignore", "pipe", "pipe"] }));
    endWithUs(child);
    this.#closed = once(child, "close");
    this.log = "";
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding("utf8").on("data", (text: string) => (this.log += text));
    }
    await this.logs(/successfully notified init daemon/);
    return this;
  }

  /** Waits for a match in the log after the position `from`. Rejects if the process ends first. */
  async logs(pattern: RegExp, from = 0): Promise<string> {
    const find = (): string | undefined => pattern.exec(this.log.slice(from))?.[0];
    await until(() => find() !== undefined || this.#child!.stderr!.closed).catch(() => {});
    const found = find();
    if (found === undefined) throw new Error(`the agent has not logged ${pattern}:\n${this.log}`);
    return found;
  }

  /**
   * Writes `contents`, if given, and sends SIGHUP. Resolves with the log line that says whether the
   * reload succeeded.
   */
  reload(contents?: AgentFile): Promise<string> {
    if (contents !== undefined) this.write(contents);
    this.#child!.kill("SIGHUP");
    return this.logs(/(reloaded|failed to reload) the file.*\n/, this.log.length);
  }

  async stop(signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    this.#child?.kill(signal);
    await this.#closed;
  }

  /** Runs another agent on the same file to its end, with flags such as `--check`. */
  run(...flags: readonly string[]): Promise<Ran> {
    return run(serverProgram("quord"), ["agent", "--config", this.file, ...flags]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}
