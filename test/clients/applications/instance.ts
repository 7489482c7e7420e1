/** A running example, started with the command of its README. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ROOT } from "../../lib/binaries.ts";
import { Daemon } from "../../lib/daemon.ts";
import { eventually } from "../../lib/until.ts";
import { blocksOf } from "../../packaging/package/readme.ts";
import { GUIDE } from "./guide.ts";

/** The first start downloads and compiles the libraries. */
const START_MS_MAX = 15 * 60_000;

interface Answer {
  readonly greeting: string;
  readonly instances: readonly string[];
}

export class Instance {
  readonly name: string;
  readonly address: string;
  readonly #daemon: Daemon;
  readonly #kill = (): void => this.signal("SIGKILL");

  /** `name` is a folder of examples/, and each of `variables` is `NAME=VALUE`. */
  constructor(name: string, port: number, variables: readonly string[]) {
    this.name = name;
    this.address = `127.0.0.1:${port}`;
    const folder = join(ROOT, "examples", name);
    const command = blocksOf(join(folder, "README.md"))[0]!.code.trim();
    assert.ok(readFileSync(GUIDE, "utf8").includes(command), `the guide lacks ${command}`);
    const env = ["env", `--chdir=${folder}`, `GREETER_PORT=${port}`, ...variables];
    // Maven and Go run the program as their child, so signals must go to a process group.
    this.#daemon = new Daemon("setsid", [...env, ...command.split(" ")]);
    process.on("exit", this.#kill);
  }

  async serving(): Promise<void> {
    await this.#daemon.until(() => this.#ask().catch(() => sleep(500)), START_MS_MAX);
  }

  /** Waits until a field of the instance's answer has this value. */
  async shows<Field extends keyof Answer>(field: Field, value: Answer[Field]): Promise<void> {
    try {
      await eventually(async () => assert.deepEqual((await this.#ask())[field], value));
    } catch (error) {
      throw new Error(`${this.name}: ${error}\n${this.#daemon.log}`, { cause: error });
    }
  }

  signal(signal: NodeJS.Signals): void {
    try {
      process.kill(-this.#daemon.pid, signal);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
    }
  }

  [Symbol.dispose](): void {
    this.#kill();
    process.off("exit", this.#kill);
  }

  async #ask(): Promise<Answer> {
    const signal = AbortSignal.timeout(30_000);
    const response = await fetch(`http://${this.address}/`, { signal });
    return (await response.json()) as Answer;
  }
}
