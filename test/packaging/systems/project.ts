/** Runs the programs of the package that is installed in the working directory, on any system. */
import assert from "node:assert/strict";
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { delimiter, resolve } from "node:path";
import { endWithUs, freePortPair } from "../../lib/processes.ts";
import { until } from "../../lib/until.ts";

export const PACKAGE: string = resolve("node_modules/quord");
const WAIT_MS_MAX = 300_000;

process.env["PATH"] = resolve("node_modules/.bin") + delimiter + process.env["PATH"];
process.env["ETCDCTL_COMMAND_TIMEOUT"] = process.env["ETCDCTL_DIAL_TIMEOUT"] = "120s";

/** A process, and what it has printed on both outputs. */
export class Program {
  output = "";
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #closed: Promise<unknown>;

  constructor(child: ChildProcessWithoutNullStreams) {
    endWithUs(child);
    this.#child = child;
    this.#closed = once(child, "close");
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding("utf8").on("data", (text: string) => (this.output += text));
  }

  /** Waits for the end, checks the status, and returns the output. */
  async ends(status = 0): Promise<string> {
    await this.#closed;
    assert.equal(this.#child.exitCode, status, this.output);
    return this.output;
  }

  async prints(text: RegExp): Promise<RegExpExecArray> {
    const isOver = (): boolean => text.test(this.output) || this.#child.exitCode !== null;
    await until(isOver, WAIT_MS_MAX).catch(() => {});
    return text.exec(this.output) ?? assert.fail(`${text} is not in:\n${this.output}`);
  }

  /** Forgets the output so far, and types a line. */
  type(line: string): this {
    this.output = "";
    this.#child.stdin.write(`${line}\r\n`);
    return this;
  }

  async kill(): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#closed;
  }
}

/** Types a line into the system's shell, which finds the commands as npm has installed them. */
export const shell = (line: string): Program => new Program(spawn(line, { shell: true }));

/** Starts a command without npm's batch file, so that `kill` hits the program itself. */
export function start(command: string, ...args: readonly string[]): Program {
  const { bin } = JSON.parse(readFileSync(resolve(PACKAGE, "package.json"), "utf8"));
  return new Program(spawn(process.execPath, [resolve(PACKAGE, bin[command]), ...args]));
}

export const ctl = (...args: string[]): Promise<string> => start("quordctl", ...args).ends();
export const utl = (...args: string[]): Promise<string> => start("quordutl", ...args).ends();

/** Runs an ES module, and returns its output. */
export function script(code: string): Promise<string> {
  writeFileSync("main.mjs", code);
  return new Program(spawn(process.execPath, ["main.mjs"])).ends();
}

/** The flags of a single server on free ports, and its endpoint. */
export async function serverFlags(dir: string): Promise<{ flags: string[]; endpoint: string }> {
  const port = await freePortPair();
  const endpoint = `127.0.0.1:${port}`;
  const flags = [
    `--data-dir=${dir}`,
    `--listen-client-urls=http://${endpoint}`,
    `--advertise-client-urls=http://${endpoint}`,
    `--listen-peer-urls=http://127.0.0.1:${port + 1}`,
  ];
  return { flags, endpoint };
}

/** Runs `work` with a server, which quordctl then calls by default, and kills that server. */
export async function withServer(
  [dir, ...more]: readonly [dir: string, ...flags: string[]],
  work: (endpoint: string) => Promise<void>,
): Promise<void> {
  const { flags, endpoint } = await serverFlags(dir);
  const server = start("quord", ...flags, ...more);
  process.env["ETCDCTL_ENDPOINTS"] = endpoint;
  try {
    await server.prints(/ready to serve client requests/);
    await work(endpoint);
    assert.doesNotMatch(server.output, /"level":"(error|fatal)"|chmod|"msg":"cannot /);
  } finally {
    delete process.env["ETCDCTL_ENDPOINTS"];
    await server.kill();
  }
}
