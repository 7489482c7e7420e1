/** One side of the comparison of addresses: a server of either kind, and its client. */
import { spawn } from "node:child_process";
import { connect } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ctlProgram, type Kind, serverProgram } from "../../lib/binaries.ts";
import { dropDir, endWithUs, freshDir, run } from "../../lib/processes.ts";

const READY = "ready to serve client requests";
const START_MS_MAX = 20_000;
const CONNECT_MS_MAX = 1_000;

/** A server that serves, or has ended. */
export interface Started {
  /** Why the server did not start, from the last line of its log. */
  readonly problem: string | undefined;
  stop(): Promise<void>;
}

export class Side {
  readonly kind: Kind;

  constructor(kind: Kind) {
    this.kind = kind;
  }

  async start(...flags: string[]): Promise<Started> {
    const dir = freshDir();
    const args = ["--data-dir", join(dir, "data"), ...flags];
    const child = spawn(serverProgram(this.kind), args, {
      cwd: dir,
      stdio: ["ignore", "ignore", "pipe"],
    });
    endWithUs(child);
    let log = "";
    const ended = new Promise<void>((resolve) => child.once("close", () => resolve()));
    const ready = new Promise<void>((resolve) => {
      child.stderr.on("data", (chunk: Buffer) => {
        log += chunk;
        if (log.includes(READY)) resolve();
      });
    });
    await Promise.race([ready, ended, sleep(START_MS_MAX, undefined, { ref: false })]);
    const stop = async (): Promise<void> => {
      child.kill("SIGTERM");
      await ended;
      dropDir(dir);
    };
    return { problem: log.includes(READY) ? undefined : problemOf(log), stop };
  }

  /** Runs a command of the client with these variables. Returns `ok`, or the client's error. */
  async ctl(line: string, env: Readonly<Record<string, string>> = {}): Promise<string> {
    const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);
    const limits = ["--dial-timeout=2s", "--command-timeout=4s"];
    const words = [...variables, ctlProgram(this.kind), ...line.split(" "), ...limits];
    const { code, stdout, stderr } = await run("env", words);
    return code === 0 ? "ok" : (stdout + stderr).trim().split("\n").at(-1)!;
  }
}

function problemOf(log: string): string {
  const line = log.trim().split("\n").at(-1)!;
  return line.startsWith("{") ? String((JSON.parse(line) as { error?: string }).error) : line;
}

/** Whether the port accepts connections. */
export function isOpen(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port });
    const tell = (answer: boolean) => {
      socket.destroy();
      resolve(answer);
    };
    socket.setTimeout(CONNECT_MS_MAX, () => tell(false));
    socket.on("connect", () => tell(true));
    socket.on("error", () => tell(false));
  });
}

/**
 * Sends a request and half-closes the connection. Returns the status of the answer, or what came
 * instead.
 */
export function askAndEnd(port: number, request: string): Promise<string> {
  return new Promise((resolve) => {
    let answer = "";
    const socket = connect({ host: "127.0.0.1", port, allowHalfOpen: true });
    socket.end(request);
    socket.on("data", (chunk: Buffer) => (answer += chunk));
    socket.on("error", (error) => resolve(error.message));
    socket.on("close", () => resolve(answer.split("\r\n", 1)[0]!));
    socket.on("end", () => socket.destroy());
  });
}
