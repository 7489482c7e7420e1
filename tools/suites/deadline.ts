import { spawn } from "node:child_process";
import { once } from "node:events";
import { ROOT } from "../../test/lib/binaries.ts";

/** After SIGTERM a suite has this long to end its servers and to remove its folders. */
const CLEAN_UP_MS = 5_000;

/** A process group of its own does not get Ctrl-C from the terminal, so these are passed on. */
const ENDING = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

export interface Outcome {
  /** Null if a signal or the deadline has ended the command. */
  readonly status: number | null;
  /** Both outputs. */
  readonly output: string;
}

/** Runs a command in a process group of its own, which is killed at the deadline. */
export async function runWithin(
  [program, ...args]: readonly string[],
  deadlineMs: number,
): Promise<Outcome> {
  const child = spawn(program!, args, {
    cwd: ROOT,
    stdio: ["ignore", "pipe", "pipe"],
    detached: true,
  });
  const [group, streams] = [child.pid!, [child.stdout, child.stderr]];
  const chunks: Buffer[] = [];
  for (const stream of streams) stream.on("data", (chunk: Buffer) => chunks.push(chunk));
  let isLate = false;
  const kill = (): void => {
    signalGroup(group, "SIGKILL");
    // A process that has left the group may hold the outputs open.
    for (const stream of streams) stream.destroy();
  };
  let timer = setTimeout(() => {
    isLate = true;
    signalGroup(group, "SIGTERM");
    timer = setTimeout(kill, CLEAN_UP_MS);
  }, deadlineMs);
  const passOn = (signal: NodeJS.Signals): void => {
    signalGroup(group, signal);
    setImmediate(() => process.exit(1));
  };
  for (const signal of ENDING) process.on(signal, passOn);
  const [status] = await once(child, "close");
  for (const signal of ENDING) process.off(signal, passOn);
  clearTimeout(timer);
  if (!isLate) return { status, output: String(Buffer.concat(chunks)) };
  kill();
  return {
    status: null,
    output: `${Buffer.concat(chunks)}\nkilled at its deadline of ${deadlineMs / 1000} s\n`,
  };
}

function signalGroup(group: number, signal: NodeJS.Signals): void {
  try {
    process.kill(-group, signal);
  } catch {
    // All its processes have ended.
  }
}
