/** Facts about other processes that Linux's /proc has, and Node does not offer. */
import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { constants } from "node:os";

export interface ProcessState {
  readonly group: number;
  /** The process has ended, and its parent has not reaped it yet. */
  readonly isZombie: boolean;
  ignores(signal: NodeJS.Signals): boolean;
}

/**
 * Reads the state of a process from proc_pid_stat(5). Undefined if the process is gone, if there is
 * no /proc, or if /proc belongs to another PID namespace.
 */
export function stateOf(pid: number): ProcessState | undefined {
  try {
    if (readlinkSync("/proc/self") !== String(process.pid)) return undefined;
    const text = readFileSync(`/proc/${pid}/stat`, "latin1");
    // The second field is the name, which may have spaces, so the split begins after it. The three
    // empty strings make the indexes equal the field numbers of the manual page.
    const fields = ["", "", "", ...text.slice(text.lastIndexOf(")") + 2).split(" ")];
    return {
      group: Number(fields[5]),
      isZombie: fields[3] === "Z" && fields[20] === "1",
      ignores: (signal) => ((Number(fields[33]) >> (constants.signals[signal] - 1)) & 1) === 1,
    };
  } catch {
    return undefined;
  }
}

/**
 * Whether a process group is known to have only zombies. Process 1 of a container may never reap
 * them.
 */
export function hasOnlyZombies(group: number): boolean {
  if (stateOf(group)?.isZombie === false || stateOf(process.pid) === undefined) return false;
  const all = readdirSync("/proc").map(Number).filter(Number.isInteger).map(stateOf);
  const members = all.filter((state) => state?.group === group);
  return members.length > 0 && members.every((state) => state!.isZombie);
}
