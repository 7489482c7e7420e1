/** Starts and stops real servers on free ports and in fresh directories, and cleans up at exit. */
import { spawn, type ChildProcess } from "node:child_process";
import { createSocket, type Socket } from "node:dgram";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { ROOT, serverProgram, type Kind } from "./binaries.ts";
import { answers } from "./probe.ts";

/**
 * The ports lie below every system's ephemeral range, so no outgoing connection takes one. A long
 * check that runs beside others sets another range.
 */
const PORT_FIRST = Number(process.env["QUORD_TEST_PORT_FIRST"] ?? 23_000);
const PORT_COUNT = 1_000;
/** A member that does not answer within this time has failed to start. */
const SERVE_TIMEOUT_MS = 60_000;
/** The pause between two attempts to reach a member that starts. Each one costs a connection. */
const SERVE_PAUSE_MS = 50;
/** How much of a member's log is kept for the report of a failure. */
const LOG_TAIL_CHARS = 64_000;

export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export interface MemberOptions {
  /** A data directory that the caller owns. The default is a fresh one, removed at exit. */
  readonly dir?: string;
  readonly name?: string;
  /** The path of another version of the server. */
  readonly program?: string;
  /** More flags, after the ones every member gets. */
  readonly flags?: readonly string[];
  /** Leaves out the default flags, so that only `flags` and `env` configure the member. */
  readonly isBare?: boolean;
  readonly env?: Readonly<Record<string, string>>;
  /** Ports of an earlier run: a restarted member keeps its addresses. */
  readonly ports?: Ports;
  /** The ports that the member advertises, if they differ from those that it listens on. */
  readonly advertised?: Ports;
  /** Asks the starting member so often that the time to its first answer is exact within 2 %. */
  readonly isTimed?: boolean;
}

export interface Ports {
  readonly client: number;
  readonly peer: number;
}

/**
 * Servers that are compared all advertise these ports, so that their cluster ids and member ids are
 * equal.
 */
export const ADVERTISED: Ports = { client: 2379, peer: 2380 };

/** One running server. */
export interface Member {
  readonly kind: Kind;
  readonly pid: number;
  readonly dir: string;
  readonly ports: Ports;
  /** host:port for clients. */
  readonly endpoint: string;
  /** `performance.now()` just before the program was executed. */
  readonly startedAt: number;
  /** The last part of the server's stdout and stderr. */
  log(): string;
  readonly exited: Promise<Exit>;
  alive(): boolean;
  /** Resolves when the first request was answered; rejects when the process ends before. */
  serving(): Promise<void>;
  /** Sends SIGTERM, and SIGKILL if the server has not ended 10 s later. */
  stop(): Promise<Exit>;
  kill(): Promise<Exit>;
}

const running = new Set<ChildProcess>();
const freshDirs = new Set<string>();

/** Ends every process and removes every directory that this module made. Runs at exit by itself. */
function cleanUp(): void {
  for (const child of running) child.kill("SIGKILL");
  for (const dir of freshDirs) remove(dir);
}
process.on("exit", cleanUp);
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
  process.on(signal, () => process.exit(1));
}

/** Registers a child process, so that it is killed when this process exits. */
export function endWithUs(child: ChildProcess): void {
  running.add(child);
  child.once("close", () => running.delete(child));
}

/** Retries, because a killed process may still write while its directory is being removed. */
function remove(dir: string): void {
  rmSync(dir, { recursive: true, force: true, maxRetries: 10, retryDelay: 50 });
}

/** A fresh directory, removed when this process ends. `parent` chooses the file system. */
export function freshDir(parent: string = tmpdir()): string {
  const dir = mkdtempSync(join(parent, "quord-test-"));
  freshDirs.add(dir);
  return dir;
}

// An agent without `state-dir` would leave the state of each test's targets in the user's own.
process.env["XDG_STATE_HOME"] = join(tmpdir(), `quord-test-${crypto.randomUUID()}`);
freshDirs.add(process.env["XDG_STATE_HOME"]);

/** Removes a directory made by freshDir early. */
export function dropDir(dir: string): void {
  remove(dir);
  freshDirs.delete(dir);
}

let portOffset = (process.pid * 37) % PORT_COUNT;

/** A port that nobody listens on, and that no test on this machine was handed lately. */
export async function freePort(): Promise<number> {
  for (let tries = 0; tries < PORT_COUNT; tries++) {
    portOffset = (portOffset + 1) % PORT_COUNT;
    const port = PORT_FIRST + portOffset;
    if ((await reserve(port)) && (await isFree(port))) return port;
  }
  throw new Error("no free port");
}

/** A member of `quord dev` takes its port and the next one, so both have to be reserved. */
export const freePortPair = (): Promise<number> => freePorts(2);

/** The first of so many consecutive ports, each of which is free as by `freePort`. */
export async function freePorts(count: number): Promise<number> {
  const first = await freePort();
  for (let port = first + 1; port < first + count; port++) {
    if (!(await reserve(port)) || !(await isFree(port))) return freePorts(count);
  }
  return first;
}

const RESERVED_MAX = 100;
const reserved: Socket[] = [];

/**
 * A server binds its port some time after the choice, and again after a restart. Meanwhile the UDP
 * port of the same number keeps other tests away.
 */
async function reserve(port: number): Promise<boolean> {
  const socket = createSocket("udp4").unref();
  try {
    await once(socket.bind(port, "127.0.0.1"), "listening");
  } catch {
    socket.close();
    return false;
  }
  if (reserved.push(socket) > RESERVED_MAX) reserved.shift()!.close();
  return true;
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}

const url = (port: number) => `http://127.0.0.1:${port}`;

/** The flags of a cluster of one. */
function memberFlags(dir: string, ports: Ports, options: MemberOptions): string[] {
  const name = options.name ?? "m";
  const advertised = options.advertised ?? ports;
  return [
    ["--name", name, "--data-dir", dir],
    ["--listen-client-urls", url(ports.client), "--advertise-client-urls", url(advertised.client)],
    ["--listen-peer-urls", url(ports.peer), "--initial-advertise-peer-urls", url(advertised.peer)],
    ["--initial-cluster", `${name}=${url(advertised.peer)}`],
  ].flat();
}

/** A test that runs with a planted bug starts quord from its sources, with the same bug. */
function commandOf(kind: Kind): string[] {
  if (kind === "etcd" || process.env["QUORD_SIM_PLANT"] === undefined) return [serverProgram(kind)];
  const hook = join(ROOT, "test/reliability/sim/planted/plant-hook.ts");
  return [process.execPath, "--import", hook, join(ROOT, "src/commands/quord/main.ts")];
}

/** Starts a cluster of one and returns at once. */
export async function spawnMember(kind: Kind, options: MemberOptions = {}): Promise<Member> {
  const dir = options.dir ?? join(freshDir(), "data");
  const ports = options.ports ?? { client: await freePort(), peer: await freePort() };
  const usual = options.isBare ? [] : memberFlags(dir, ports, options);
  const flags = [...usual, ...(options.flags ?? [])];
  const [program, ...args] = options.program ? [options.program] : commandOf(kind);
  const startedAt = performance.now();
  const child = spawn(program!, [...args, ...flags], {
    stdio: ["ignore", "pipe", "pipe"],
    env: { ...process.env, ETCD_LOG_LEVEL: "warn", ...options.env },
  });
  return memberOf(child, { kind, dir, ports, startedAt }, options);
}

/** Starts a cluster of one and waits until it has answered a request. */
export async function startMember(kind: Kind, options: MemberOptions = {}): Promise<Member> {
  const member = await spawnMember(kind, options);
  await member.serving();
  return member;
}

type Facts = Pick<Member, "kind" | "dir" | "ports" | "startedAt">;

function memberOf(child: ChildProcess, facts: Facts, options: MemberOptions): Member {
  running.add(child);
  let log = "";
  const keep = (chunk: Buffer) => (log = (log + chunk).slice(-LOG_TAIL_CHARS));
  child.stdout!.on("data", keep);
  child.stderr!.on("data", keep);
  const exited = new Promise<Exit>((resolve) => {
    child.once("error", (error) => {
      log += String(error);
      resolve({ code: 127, signal: null });
    });
    child.once("close", (code, signal) => resolve({ code, signal }));
  });
  void exited.then(() => running.delete(child));
  const end = async (signal: NodeJS.Signals) => {
    child.kill(signal);
    const timer = setTimeout(() => child.kill("SIGKILL"), 10_000);
    const exit = await exited;
    clearTimeout(timer);
    return exit;
  };
  return {
    ...facts,
    pid: child.pid ?? -1,
    endpoint: `127.0.0.1:${facts.ports.client}`,
    log: () => log,
    exited,
    alive: () => running.has(child),
    serving: () => serving(facts, exited, () => log, options),
    stop: () => end("SIGTERM"),
    kill: () => end("SIGKILL"),
  };
}

async function serving(
  facts: Facts,
  exited: Promise<Exit>,
  log: () => string,
  { isTimed }: MemberOptions,
): Promise<void> {
  let exit: Exit | undefined;
  void exited.then((value) => (exit = value));
  const startedAt = performance.now();
  for (;;) {
    if (await answers(facts.ports.client)) return;
    if (exit !== undefined) {
      throw new Error(`${facts.kind} ended (${exit.code ?? exit.signal}) before serving\n${log()}`);
    }
    const waitedMs = performance.now() - startedAt;
    if (waitedMs > SERVE_TIMEOUT_MS) throw new Error(`${facts.kind} does not answer\n${log()}`);
    await sleep(Math.max(isTimed ? 2 : SERVE_PAUSE_MS, waitedMs / 50));
  }
}

/** The exit code and the output of a command that has ended. */
export interface Ran {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a command to its end. Code 124 when it took longer than the timeout (60 s by default). */
export async function run(
  program: string,
  args: readonly string[],
  options: { readonly timeoutMs?: number } = {},
): Promise<Ran> {
  const child = spawn(program, args, { stdio: ["ignore", "pipe", "pipe"] });
  running.add(child);
  let timedOut = false;
  const timer = setTimeout(() => {
    timedOut = true;
    child.kill("SIGKILL");
  }, options.timeoutMs ?? 60_000);
  const out: Buffer[] = [];
  const err: Buffer[] = [];
  child.stdout.on("data", (chunk) => out.push(chunk));
  child.stderr.on("data", (chunk) => err.push(chunk));
  try {
    const [code] = await once(child, "close");
    const [stdout, stderr] = [out, err].map((chunks) => Buffer.concat(chunks).toString("latin1"));
    return { code: timedOut ? 124 : (code ?? 128), stdout: stdout!, stderr: stderr! };
  } finally {
    clearTimeout(timer);
    running.delete(child);
  }
}

/**
 * A prefix for a command line. The command starts with a pending SIGUSR1, which arrives as soon as
 * Node unblocks the signal.
 */
export const WITH_EARLY_USR1: readonly string[] = [
  "env",
  "--block-signal=USR1",
  "sh",
  "-c",
  'kill -USR1 $$; exec "$@"',
  "-",
];
