/** A user's shell with one build. The suite has its own network, so programs take default ports. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Daemon } from "../../lib/daemon.ts";
import { freshDir, type Ran, run } from "../../lib/processes.ts";
import { request } from "../endpoints/wire.ts";
import { Recording } from "./recording.ts";
import type { Build } from "./releases.ts";

export const MEMBER = "127.0.0.1:2379";

/** Each attempt costs a process, so attempts are further apart than those of `until`. */
const ATTEMPT_PAUSE_MS = 200;

/** The default limits of a few seconds would let a busy machine decide a result. */
const TIME_LIMITS = ["ETCDCTL_DIAL_TIMEOUT=30s", "ETCDCTL_COMMAND_TIMEOUT=30s"];

export class Fixture implements AsyncDisposable {
  readonly build: Build;
  /** Commands run here. */
  readonly dir: string;
  readonly results = new Recording();
  readonly #daemons: Daemon[] = [];

  constructor(build: Build, dir: string = freshDir()) {
    this.build = build;
    this.dir = dir;
  }

  write(files: Readonly<Record<string, string>>): void {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(this.dir, name), text);
  }

  /** Runs a line of bash, whatever its status. */
  attempt(line: string): Promise<Ran> {
    return run("env", this.#argsOf(line), { timeoutMs: 120_000 });
  }

  /** Runs lines of bash, and resolves with their output. Rejects if one of them fails. */
  async run(...lines: readonly string[]): Promise<string> {
    const script = lines.join("\n");
    const { code, stdout, stderr } = await this.attempt(script);
    if (code !== 0) throw new Error(`${this.build.name}: status ${code} of ${script}\n${stderr}`);
    return stdout;
  }

  /**
   * Records the standard output of each line. A failure of today's build is a result, too. That
   * of a release rejects, so that a mistyped line does not pass by failing on both sides.
   */
  async show(...lines: readonly string[]): Promise<void> {
    for (const line of lines) {
      const output = this.run(line);
      this.results.add(line, await (this.build.name === "today" ? output.catch(String) : output));
    }
  }

  /** Starts a program, which runs until the fixture ends. */
  spawn(line: string): Daemon {
    const daemon = new Daemon("env", this.#argsOf(`exec env ${line}`));
    this.#daemons.push(daemon);
    return daemon;
  }

  /** Like `spawn`, but resolves only when the line `ready` has succeeded. */
  start(line: string, ready: string): Promise<Daemon> {
    return this.spawn(line).until(async () => {
      await sleep(ATTEMPT_PAUSE_MS);
      return (await this.attempt(ready)).code === 0;
    });
  }

  /** Starts a member, and resolves when it serves on the default port. */
  serve(line: string = "quord"): Promise<Daemon> {
    return this.spawn(line).until(
      async () => (await request(MEMBER, { path: "/health" })).status === 200,
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#daemons.map((daemon) => daemon.stop("SIGKILL")));
  }

  #argsOf(line: string): string[] {
    const env = [
      `PATH=${this.build.root}/bin:${process.env["PATH"]}`,
      `HOME=${this.dir}`,
      // Without it, an agent that runs as root keeps its state in /var/lib.
      `XDG_STATE_HOME=${this.dir}/.local/state`,
      "TZ=UTC",
    ];
    return [
      "-i",
      `--chdir=${this.dir}`,
      ...env,
      ...TIME_LIMITS,
      "bash",
      "-eo",
      "pipefail",
      "-c",
      line,
    ];
  }
}
