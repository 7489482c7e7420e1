/**
 * `quord dev`: starts a cluster on this machine, each member as a process of its own. Commands
 * kill, stop and restart members by name, to try out what a cluster survives.
 */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Descriptor, ignoredSignals } from "../../../common/command-line/index.ts";
import { makeDirectories } from "../../../common/files/index.ts";
import { system } from "../../../common/system/index.ts";
import { after } from "../../../common/timers/index.ts";
import { type RunningConsole, startConsole } from "../../../apps/console-loader/index.ts";
import { isForPerson } from "../terminal/audience.ts";
import { typedCommand } from "../typed-command.ts";
import { DevMember, print } from "./member.ts";
import { DevError, type Options, readOptions, SHAPE_FILE, USAGE } from "./options.ts";

const HELP = `kill NAME     kill a member (SIGKILL)
stop NAME     stop a member as an operator would; on Windows, kill it
start NAME    start a member again, on its data; restart NAME does both
pause NAME    suspend a member (SIGSTOP); resume NAME continues it
status        show which members run, and which one leads
console       print a new link to the console; each link works once
quit          stop all members
`;

/** A start that takes longer than this says what it waits for. */
const SILENT_MS = 2_000;

/** Runs until a signal or `quit`. Resolves with the exit code of the process. */
export async function runDev(argv: readonly string[]): Promise<number> {
  try {
    const options = readOptions(argv);
    if (options === undefined) {
      new Descriptor(1).write(USAGE);
      return 0;
    }
    return await new Dev(options).run();
  } catch (error) {
    if (!(error instanceof DevError)) throw error;
    process.stderr.write(`quord dev: ${error.message}\n`);
    return 1;
  }
}

class Dev {
  readonly #options: Options;
  readonly #members: readonly DevMember[];
  readonly #stopped = Promise.withResolvers<number>();
  #isStopping = false;
  #console: Promise<RunningConsole> | undefined;

  constructor(options: Options) {
    this.#options = options;
    this.#takeDir();
    const names = Array.from({ length: options.members }, (_, i) => `m${i + 1}`);
    const peerUrl = (i: number) => `http://127.0.0.1:${options.port + 2 * i + 1}`;
    const initialCluster = names.map((name, i) => `${name}=${peerUrl(i)}`).join(",");
    this.#members = names.map((name, i) => {
      const client = `127.0.0.1:${options.port + 2 * i}`;
      const ended = (how: string) => this.#ended(name, how);
      return new DevMember({ ...options, name, client, peer: peerUrl(i), initialCluster, ended });
    });
  }

  /**
   * Creates the data directory if it is missing, and records the number of members and the first
   * port in it. Throws `DevError` if members of an earlier run are still using the directory.
   */
  #takeDir(): void {
    const { dir, members, port } = this.#options;
    makeDirectories(dir);
    // On Windows no member outlives its run, and other processes soon get the recorded ids.
    const names = system.hasJobControl ? readdirSync(dir) : [];
    const running = names.filter((name) => name.endsWith(".pid") && isAlive(join(dir, name)));
    if (running.length > 0) {
      throw new DevError(
        `members of an earlier run are still there: ${running.join(", ")} in ${dir}`,
      );
    }
    writeFileSync(join(dir, SHAPE_FILE), `${JSON.stringify({ members, port })}\n`);
  }

  async run(): Promise<number> {
    const ignored = ignoredSignals(process.env);
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
      if (!ignored.includes(signal)) process.on(signal, () => this.#stop(0));
    }
    // A write fails when the terminal or the pipe was closed, and the cluster then stops.
    process.stdout.on("error", () => this.#stop(1));
    await this.#checkPorts();
    if (this.#isStopping) return this.#stopped.promise;
    for (const member of this.#members) member.start();
    const ready = Promise.all(this.#members.map((member) => member.ready()));
    const progress = after(SILENT_MS, () => {
      if (isForPerson([], [])) process.stderr.write("waiting for the members to elect a leader\n");
    });
    ready
      .finally(() => progress.stop())
      .then(
        () => this.#greet(),
        (error: Error) => {
          if (!this.#isStopping) print(error.message);
          this.#stop(1);
        },
      );
    return this.#stopped.promise;
  }

  /**
   * Throws `DevError` if a port of the members is in use, because the program on that port would be
   * mistaken for the member.
   */
  async #checkPorts(): Promise<void> {
    const { members, port } = this.#options;
    const ports = Array.from({ length: 2 * members }, (_, i) => port + i);
    const taken = (await Promise.all(ports.map(isTaken))).flatMap((is, i) => (is ? port + i : []));
    if (taken.length === 0) return;
    throw new DevError(`ports in use: ${taken.join(", ")}; --port chooses others`);
  }

  async #greet(): Promise<void> {
    if (this.#isStopping) return;
    const { dir } = this.#options;
    for (const { name, client, pid } of this.#members) {
      print(`${name}  http://${client}  pid ${pid}`);
    }
    const endpoints = this.#members.map(({ client }) => client).join(",");
    print(`data and logs are in ${dir}; from another terminal:\n`);
    print(`  ${typedCommand("quordctl")} --endpoints ${endpoints} put greeting hello`);
    if (system.hasJobControl) print(`  kill -9 $(cat ${join(dir, "m1.pid")})\n`);
    else print(`  taskkill /f /pid ${this.#members[0]!.pid}\n`);
    print(
      `here: ${HELP.split("\n")
        .flatMap((line) => /^\w+( NAME)?/.exec(line)?.[0] ?? [])
        .join(", ")}`,
    );
    // The console is loaded last, so that it does not delay the start of the cluster.
    await this.#printConsoleLink();
    this.#listen();
  }

  /**
   * Prints a link to the console. A failure is only printed: the cluster works without a console.
   */
  async #printConsoleLink(): Promise<void> {
    this.#console ??= startConsole({
      connection: { endpoints: this.#members.map(({ client }) => client) },
      listen: { host: "127.0.0.1", port: 0 },
      isReadOnly: false,
      log: print,
    });
    const link = await this.#console.then(
      (running) => running.newLink(),
      (error: Error) => `not available: ${error.message}`,
    );
    print(`console: ${link}`);
  }

  /** Reads commands. After the end of the input, the cluster runs until a signal. */
  #listen(): void {
    const lines = createInterface({
      input: process.stdin,
      prompt: "dev> ",
      output: process.stdout,
    });
    if (process.stdin.isTTY) lines.prompt();
    lines.on("line", (line) => {
      void this.#runCommand(line.trim().split(/\s+/)).then(() => {
        if (process.stdin.isTTY && !this.#isStopping) lines.prompt();
      });
    });
    lines.on("SIGINT", () => this.#stop(0));
  }

  async #runCommand([word = "", name = ""]: readonly string[]): Promise<void> {
    if (word === "") return;
    if (word === "quit" || word === "exit") return this.#stop(0);
    if (word === "status") return this.#printStatus();
    if (word === "console") return this.#printConsoleLink();
    const action = Object.hasOwn(ACTIONS, word) ? ACTIONS[word] : undefined;
    if (action === undefined) return print(HELP.trimEnd());
    const member = this.#members.find((one) => one.name === name);
    if (member === undefined) {
      return print(`which one? ${this.#members.map((one) => one.name).join(", ")}`);
    }
    await action(member);
  }

  async #printStatus(): Promise<void> {
    const lines = await Promise.all(this.#members.map((member) => member.describe()));
    for (const line of lines) print(line);
  }

  #ended(name: string, how: string): void {
    if (!this.#isStopping) print(`${name} ended: ${how}; start ${name} brings it back`);
  }

  /** Stops all members cleanly; a second call kills them. */
  #stop(code: number): void {
    const signal = this.#isStopping ? "SIGKILL" : "SIGTERM";
    this.#isStopping = true;
    for (const member of this.#members) member.signal(signal);
    const ends = this.#members.map((member) => member.exited);
    void Promise.all(ends).then(() => this.#stopped.resolve(code));
  }
}

function isTaken(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1");
    const answer = (is: boolean) => {
      socket.destroy();
      resolve(is);
    };
    socket.once("connect", () => answer(true)).once("error", () => answer(false));
  });
}

const ACTIONS: Readonly<Record<string, (member: DevMember) => unknown>> = {
  kill: (member) => member.end("SIGKILL"),
  stop: (member) => member.end("SIGTERM"),
  start: (member) => member.startAgain(),
  restart: async (member) => {
    await member.end("SIGTERM");
    await member.startAgain();
  },
  pause: (member) => member.control("SIGSTOP"),
  resume: (member) => member.control("SIGCONT"),
};

/** Whether the process with the id in the file runs. */
function isAlive(pidFile: string): boolean {
  try {
    return process.kill(Number(readFileSync(pidFile, "utf8")), 0);
  } catch {
    return false;
  }
}
