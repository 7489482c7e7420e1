import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { endWithUs } from "../../lib/processes.ts";
import { PATH } from "./tools.ts";

export type Variables = Readonly<Record<string, string>>;

export interface Service {
  log(): string;
  stop(signal?: NodeJS.Signals): Promise<void>;
}

/** This limit only turns a hang into a failure. */
const PATIENCE_MS = 120_000;

/** The operator's shell. Its directory has certificates, data and logs, and outlives a failure. */
export class Shell {
  readonly dir = mkdtempSync(join(tmpdir(), "quord-move-"));
  #services = 0;

  /** Resolves to the standard output; rejects unless the exit status is 0. */
  run(command: string, variables: Variables = {}): Promise<string> {
    const options = {
      cwd: this.dir,
      env: { PATH, ...variables },
      timeout: PATIENCE_MS,
      maxBuffer: 2 ** 28,
    };
    return new Promise((resolve, reject) => {
      execFile("sh", ["-ec", command], options, (error, stdout) =>
        error === null ? resolve(stdout) : reject(new Error(error.message + stdout)),
      );
    });
  }

  start(name: string, command: string, variables: Variables): Service {
    const path = join(this.dir, `${++this.#services}-${name}.log`);
    const log = openSync(path, "w");
    const child = spawn("sh", ["-c", `exec ${command}`], {
      cwd: this.dir,
      env: { PATH, ...variables },
      stdio: ["ignore", log, log],
    });
    closeSync(log);
    endWithUs(child);
    const closed = once(child, "close");
    return {
      log: () => readFileSync(path, "utf8"),
      stop: async (signal) => {
        child.kill(signal);
        await closed;
      },
    };
  }
}
