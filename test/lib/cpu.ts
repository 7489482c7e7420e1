/** CPU time as Linux counts it. */
import { readdirSync, readFileSync } from "node:fs";

/** USER_HZ: the same on every Linux that Node runs on. */
const TICKS_PER_SECOND = 100;

/** The fields of /proc/PID/stat after the command's name, which may itself hold spaces. */
function statFields(pid: number | string): string[] {
  const text = readFileSync(`/proc/${pid}/stat`, "latin1");
  return text.slice(text.lastIndexOf(")") + 2).split(" ");
}

/** User and system time of a process and all its threads, in seconds. */
export function cpuSeconds(pid: number): number {
  const fields = statFields(pid);
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
}

/** The same for the children of a process that have ended, and for their children. */
export function childrenCpuSeconds(pid: number): number {
  const fields = statFields(pid);
  return (Number(fields[13]) + Number(fields[14])) / TICKS_PER_SECOND;
}

/** Whether a thread of a process is running, or waits for a core or the disk. */
export function isRunnable(pid: number): boolean {
  try {
    const states = readdirSync(`/proc/${pid}/task`).map((id) => statFields(`${pid}/task/${id}`)[0]);
    return states.some((state) => state === "R" || state === "D");
  } catch {
    // The process, or one of its threads, has just ended.
    return false;
  }
}
