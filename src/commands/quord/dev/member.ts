import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { join } from "node:path";
import { system } from "../../../common/system/index.ts";
import { after, sleep } from "../../../common/timers/index.ts";
import { serverArguments } from "../../../server/process/index.ts";
import { errorText, isForPerson, LOG_FLAGS } from "../terminal/audience.ts";
import { explainFailure } from "../terminal/failures.ts";
import { DevError, type Options } from "./options.ts";

/** A member that is not healthy after this time counts as failed to start. */
const READY_MS_MAX = 60_000;
const READY_POLL_MS = 50;
const STATUS_MS_MAX = 1_000;
const LOG_TAIL_CHARS = 2_000;

export interface MemberOptions extends Options {
  readonly name: string;
  /** host:port */
  readonly client: string;
  /** URL for the other members. */
  readonly peer: string;
  readonly initialCluster: string;
  /** Called when the process has ended. */
  readonly ended: (how: string) => void;
}

/** One member of the cluster, and its process while that runs. */
export class DevMember {
  readonly #options: MemberOptions;
  readonly #log: string;
  readonly #pidFile: string;
  #child: ChildProcess | undefined;
  exited: Promise<void> = Promise.resolve();

  constructor(options: MemberOptions) {
    this.#options = options;
    this.#log = join(options.dir, `${options.name}.log`);
    this.#pidFile = join(options.dir, `${options.name}.pid`);
  }

  get name(): string {
    return this.#options.name;
  }

  get client(): string {
    return this.#options.client;
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  start(): void {
    const log = openSync(this.#log, "a");
    const child = spawn(process.execPath, [...serverArguments(), ...this.#flags()], {
      // "ignore" would open /dev/null, which a chroot may lack.
      stdio: ["pipe", log, log],
      // Ctrl-C must reach only `quord dev`, which then stops the members itself. On Windows, a
      // child that is not detached ends with its parent.
      detached: system.hasJobControl,
    });
    closeSync(log);
    this.#child = child;
    writeFileSync(this.#pidFile, `${child.pid}\n`);
    this.exited = new Promise((resolve) => {
      child.once("exit", (code, signal) => {
        this.#child = undefined;
        rmSync(this.#pidFile, { force: true });
        this.#options.ended(signal ?? `exit code ${code}`);
        resolve();
      });
    });
  }

  #flags(): string[] {
    const { name, dir, client, peer, initialCluster, flags } = this.#options;
    return [
      ["--name", name, "--data-dir", join(dir, name)],
      ["--listen-client-urls", `http://${client}`, "--advertise-client-urls", `http://${client}`],
      ["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer],
      ["--initial-cluster", initialCluster, "--initial-cluster-state", "new"],
      ["--initial-cluster-token", "quord-dev", "--loopback-pages"],
      flags,
    ].flat();
  }

  /**
   * Resolves when the member is healthy. Rejects with the reason from its log if it ends or takes
   * too long.
   */
  async ready(): Promise<void> {
    const until = performance.now() + READY_MS_MAX;
    while (!(await this.#isHealthy())) {
      if (this.#child === undefined || performance.now() > until) {
        throw new DevError(`${this.name} did not start; ${this.#whyNot()}`);
      }
      await sleep(READY_POLL_MS);
    }
  }

  #whyNot(): string {
    const log = readFileSync(this.#log, "utf8");
    const isRead = process.stdout.isTTY && isForPerson(this.#options.flags, LOG_FLAGS);
    const reason = isRead ? lastReason(log) : undefined;
    if (reason === undefined) return `the end of ${this.#log}:\n${log.slice(-LOG_TAIL_CHARS)}`;
    return `its log is ${this.#log}\n${errorText(explainFailure(reason, new Map())).trimEnd()}`;
  }

  async #isHealthy(): Promise<boolean> {
    try {
      await ask("GET", `http://${this.client}/health`);
      return true;
    } catch {
      return false;
    }
  }

  async startAgain(): Promise<void> {
    if (this.#child !== undefined) return print(`${this.name} runs already`);
    this.start();
    print(`${this.name}  http://${this.client}  pid ${this.pid}`);
  }

  /** Pauses or resumes the process. */
  control(signal: "SIGSTOP" | "SIGCONT"): void {
    if (system.hasJobControl) this.#child?.kill(signal);
    else print(`${this.name} is left as it is, because Windows has no ${signal}`);
  }

  /** Sends a signal that ends the process, even if it is paused. */
  signal(signal: NodeJS.Signals): void {
    if (system.hasJobControl) this.control("SIGCONT");
    this.#child?.kill(signal);
  }

  async end(signal: NodeJS.Signals): Promise<void> {
    if (this.#child === undefined) return print(`${this.name} does not run`);
    this.signal(signal);
    await this.exited;
  }

  /**
   * One line that says whether the member runs and answers and, if so, its role, term and revision.
   */
  async describe(): Promise<string> {
    if (this.#child === undefined) return `${this.name}  down`;
    const who = `${this.name}  http://${this.client}  pid ${this.pid}`;
    try {
      const status = (await ask("POST", `http://${this.client}/v3/maintenance/status`)) as Status;
      const role = status.leader === status.header.member_id ? "leads" : "follows";
      const seen = status.leader === undefined ? "sees no leader" : role;
      return `${who}  ${seen} in term ${status.raftTerm}, revision ${status.header.revision}`;
    } catch {
      return `${who}  does not answer`;
    }
  }
}

/** The error that a log ends with: in a line of JSON, or as text before the indented usage. */
function lastReason(log: string): string | undefined {
  const lines = log.trimEnd().split("\n");
  const last = lines.findLastIndex((line) => /^\S/.test(line));
  if (lines[last] === "Usage:") return lines[last - 1];
  try {
    return (JSON.parse(lines[last]!) as { readonly error?: string }).error;
  } catch {
    return undefined;
  }
}

/**
 * Returns the JSON of a successful answer, and rejects otherwise. `fetch` needs WebAssembly, which
 * a sandbox or a limit of address space takes away.
 */
async function ask(method: "GET" | "POST", url: string): Promise<unknown> {
  const { request } = process.getBuiltinModule("node:http");
  const answer = await new Promise<IncomingMessage>((resolve, reject) => {
    request(url, { method, agent: false, signal: abortAfter(STATUS_MS_MAX) }, resolve)
      .on("error", reject)
      .end(method === "POST" ? "{}" : undefined);
  });
  const body = Buffer.concat(await answer.toArray()).toString();
  if (answer.statusCode !== 200) throw new Error(body);
  return JSON.parse(body);
}

function abortAfter(ms: number): AbortSignal {
  const controller = new AbortController();
  after(ms, () => controller.abort()).unref();
  return controller.signal;
}

/** The JSON gateway's answer to a status call. It leaves out fields that are zero. */
interface Status {
  readonly header: { readonly member_id: string; readonly revision: string };
  readonly leader?: string;
  readonly raftTerm?: string;
}

export function print(text: string): void {
  process.stdout.write(`${text}\n`);
}
