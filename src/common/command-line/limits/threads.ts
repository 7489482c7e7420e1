/**
 * Fits libuv's thread pool into the limits of the process. libuv starts all threads of its pool at
 * once, and aborts without a message if the system refuses one.
 */
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { cgroupFolders, kernelText } from "./cgroups.ts";

/**
 * The pool takes this share of the threads that may still start. The rest is for workers, child
 * processes, a container's health check, and other members that start at the same moment.
 */
const POOL_SHARE = 1 / 4;
/** One thread for the pool, one for `flock` or another child, and one for a worker. */
const FREE_MIN = 3;
/** Counting a user's tasks takes a call for each process, so a higher limit counts as none. */
const USER_TASKS_MAX = 1024;

export interface ThreadLimit {
  /** The limit in words, with the settings that change it. */
  readonly name: string;
  /** How many more threads fit. */
  readonly free: number;
}

export interface Pool {
  readonly threads: number;
  /** Names a limit that may stop the process. */
  readonly warning?: string;
}

/** The pool for a process that would like `wanted` threads. It has at least one. */
export function fitPool(wanted: number, limits: readonly ThreadLimit[]): Pool {
  const [tightest] = limits.toSorted((a, b) => a.free - b.free);
  if (tightest === undefined) return { threads: wanted };
  const threads = Math.max(1, Math.min(wanted, Math.floor(tightest.free * POOL_SHARE)));
  if (tightest.free >= FREE_MIN) return { threads };
  return { threads, warning: `too few threads can start: raise ${tightest.name}` };
}

/** The limits of this process that Linux shows below `root`. `uid` is its real user. */
export function threadLimits(uid: number | undefined, root: string = "/"): ThreadLimit[] {
  const limits: ThreadLimit[] = [];
  for (const folder of cgroupFolders("pids", root)) {
    const max = Number.parseInt(kernelText(join(folder, "pids.max")), 10);
    if (Number.isNaN(max)) continue;
    const free = max - Number(kernelText(join(folder, "pids.current")));
    limits.push({ name: `the limit of ${max} tasks (TasksMax, --pids-limit)`, free });
  }
  const max = Number(
    /^Max processes +(\d+)/m.exec(kernelText(join(root, "proc/self/limits")))?.[1],
  );
  if (max <= USER_TASKS_MAX && !isRootOfMachine(uid, root)) {
    const free = max - tasksOf(uid, root);
    limits.push({ name: `the user's limit of ${max} tasks (LimitNPROC, ulimit -u)`, free });
  }
  return limits;
}

/** The limit of a user's tasks does not bind root, except the root of a user namespace. */
function isRootOfMachine(uid: number | undefined, root: string): boolean {
  return uid === 0 && !/^ *0 +[1-9]/.test(kernelText(join(root, "proc/self/uid_map")));
}

/** Counts the threads of a user's processes. Those in other containers cannot be seen. */
function tasksOf(uid: number | undefined, root: string): number {
  let tasks = 0;
  try {
    for (const pid of readdirSync(join(root, "proc")).filter((name) => /^\d+$/.test(name))) {
      const folder = join(root, "proc", pid);
      if (statSync(folder, { throwIfNoEntry: false })?.uid !== uid) continue;
      tasks += Number(/^Threads:\s(\d+)/m.exec(kernelText(join(folder, "status")))?.[1] ?? 0);
    }
  } catch {
    // A security module may forbid the look at other processes.
  }
  return tasks;
}
