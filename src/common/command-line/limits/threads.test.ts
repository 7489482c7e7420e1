import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, test } from "node:test";
import { fitPool, threadLimits } from "./threads.ts";

const base = mkdtempSync(join(tmpdir(), "threads-"));
after(() => rmSync(base, { recursive: true }));

/** The free threads under each limit of a system that has these files. */
function freeWith(files: Record<string, string>, uid: number = process.getuid!()): number[] {
  const root = mkdtempSync(join(base, "root-"));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  return threadLimits(uid, root).map(({ free }) => free);
}

test("the pool leaves most threads of the tightest limit to others", () => {
  const limit = (free: number) => ({ name: `limit ${free}`, free });
  assert.deepEqual(fitPool(48, []), { threads: 48 });
  assert.deepEqual(fitPool(48, [limit(4000)]), { threads: 48 });
  assert.deepEqual(fitPool(48, [limit(4000), limit(44)]), { threads: 11 });
  assert.deepEqual(fitPool(48, [limit(3)]), { threads: 1 });
  assert.deepEqual(fitPool(48, [limit(9), limit(0)]), {
    threads: 1,
    warning: "too few threads can start: raise limit 0",
  });
});

test("the tasks of a unit and of its slice count, in both versions of control groups", () => {
  for (const [line, top] of [
    ["0::/slice/unit", "sys/fs/cgroup"],
    ["4:memory:/other\n3:pids:/slice/unit", "sys/fs/cgroup/pids"],
  ]) {
    const files = {
      "proc/self/cgroup": `${line}\n`,
      [`${top}/pids.max`]: "max\n",
      [`${top}/slice/pids.max`]: "500\n",
      [`${top}/slice/pids.current`]: "480\n",
      [`${top}/slice/unit/pids.max`]: "50\n",
      [`${top}/slice/unit/pids.current`]: "6\n",
    };
    assert.deepEqual(freeWith(files), [20, 44]);
  }
});

test("a user's limit covers the threads of all processes of that user, except for root", () => {
  const files = {
    "proc/self/limits": "Max processes             50          90          processes\n",
    "proc/self/uid_map": "         0     100000      65536\n",
    "proc/7/status": "Threads:\t6\n",
    "proc/8/status": "Threads:\t30\n",
  };
  assert.deepEqual(freeWith(files), [14]);
  assert.deepEqual(freeWith(files, process.getuid!() + 1), [50]);
  assert.deepEqual(freeWith({ ...files, "proc/self/uid_map": "  0  0 4294967295\n" }, 0), []);
});

test("a system without /proc has no limits", () => {
  assert.deepEqual(freeWith({}), []);
});
