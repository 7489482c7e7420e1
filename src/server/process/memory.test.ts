import assert from "node:assert/strict";
import fs, { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, test } from "node:test";
import { cgroupLimitBytes, MemoryGauge } from "./memory.ts";

const MIB = 1024 * 1024;
const made: string[] = [];
after(() => {
  for (const dir of made) rmSync(dir, { recursive: true });
});

function rootWith(files: Readonly<Record<string, string>>): string {
  const root = mkdtempSync(join(tmpdir(), "quord-cgroup-"));
  made.push(root);
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  return root;
}

const limits: { why: string; files: Record<string, string>; limit: number }[] = [
  { why: "without control groups there is no limit", files: {}, limit: Number.POSITIVE_INFINITY },
  {
    why: "version 2 names the limit of the own group",
    files: {
      "proc/self/cgroup": "0::/system.slice/quord.service\n",
      "sys/fs/cgroup/system.slice/quord.service/memory.max": "805306368\n",
      "sys/fs/cgroup/system.slice/memory.max": "max\n",
    },
    limit: 768 * MIB,
  },
  {
    why: "the least limit on the way to the root counts",
    files: {
      "proc/self/cgroup": "0::/a/b\n",
      "sys/fs/cgroup/a/b/memory.max": "max\n",
      "sys/fs/cgroup/a/memory.max": "1048576\n",
    },
    limit: MIB,
  },
  {
    why: "in a container the group is the root of what can be seen",
    files: { "proc/self/cgroup": "0::/elsewhere\n", "sys/fs/cgroup/memory.max": "2097152\n" },
    limit: 2 * MIB,
  },
  {
    why: "version 1 has a tree for memory alone",
    files: {
      "proc/self/cgroup": "5:cpu,cpuacct:/x\n4:memory:/x\n0::/\n",
      "sys/fs/cgroup/memory/x/memory.limit_in_bytes": "3145728\n",
      "sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n",
    },
    limit: 3 * MIB,
  },
  {
    why: "the largest number of version 1 means no limit",
    files: {
      "proc/self/cgroup": "4:memory:/\n",
      "sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n",
    },
    limit: Number.POSITIVE_INFINITY,
  },
];

for (const { why, files, limit } of limits) {
  test(why, () => assert.equal(cgroupLimitBytes(rootWith(files)), limit));
}

test("memory.high is no hard limit", () => {
  const root = rootWith({
    "proc/self/cgroup": "0::/a/b\n",
    "sys/fs/cgroup/a/b/memory.max": "2097152\n",
    "sys/fs/cgroup/a/memory.high": "1048576\n",
  });
  assert.equal(cgroupLimitBytes(root), 2 * MIB);
});

test("heavy requests are refused before light ones, and both come back", () => {
  let [held, now] = [0, 0];
  const gauge = new MemoryGauge({
    limitBytes: 1000 * MIB,
    heldBytes: () => held,
    now: () => now,
  });
  const admitted = (bytes: number, used: number) => {
    held = used * MIB;
    now += 1000;
    return gauge.admits(bytes);
  };
  assert.ok(admitted(MIB, 600));
  assert.ok(!admitted(MIB, 750));
  assert.ok(admitted(1000, 750));
  assert.ok(!admitted(1000, 850));
  assert.equal(gauge.shed, 2);
  assert.ok(admitted(MIB, 600));
});

test("what was admitted counts until the memory is measured again", () => {
  let now = 0;
  const heldBytes = () => 700 * MIB;
  const gauge = new MemoryGauge({ limitBytes: 1000 * MIB, heldBytes, now: () => now });
  assert.ok(gauge.admits(40 * MIB));
  assert.ok(!gauge.admits(40 * MIB));
  now += 5;
  assert.ok(gauge.admits(40 * MIB), "a measurement of 5 ms ago refuses nobody");
});

test("garbage is collected when memory has grown, and again and again while it is scarce", () => {
  let [held, now, collections] = [0, 0, 0];
  const gauge = new MemoryGauge({
    limitBytes: 1600 * MIB,
    heldBytes: () => held,
    now: () => now,
    collect: () => collections++,
  });
  const collectionsAt = (used: number) => {
    held = used * MIB;
    now += 500;
    gauge.admits(1);
    return collections;
  };
  assert.deepEqual([500, 600, 601, 701, 702].map(collectionsAt), [0, 0, 1, 1, 2]);
  assert.deepEqual([1300, 1300, 1300, 1300].map(collectionsAt), [3, 3, 4, 4]);
});

test("without a limit every request is admitted, and memory is not measured", () => {
  const heldBytes = () => assert.fail("measured");
  const gauge = new MemoryGauge({ limitBytes: Number.POSITIVE_INFINITY, heldBytes });
  assert.ok(gauge.admits(2 ** 40));
});

test("a heavy request waits while memory is scarce, and is refused when it stays so", async () => {
  let [held, now] = [900 * MIB, 0];
  const gauge = new MemoryGauge({
    limitBytes: 1000 * MIB,
    heldBytes: () => held,
    now: () => (now += 50),
  });
  assert.equal(await gauge.waitFor(MIB), false);
  assert.equal(gauge.shed, 1);
  const waiting = gauge.waitFor(MIB);
  held = 100 * MIB;
  assert.equal(await waiting, true);
  assert.equal(gauge.waitFor(MIB), true);
});

test("at most 1,000 requests wait for memory, and their places are free again afterwards", async () => {
  let [held, now] = [0, 0];
  const gauge = new MemoryGauge({
    limitBytes: 1000 * MIB,
    heldBytes: () => held,
    now: () => (now += 100),
    sleep: async () => {},
  });
  for (const refused of [1, 2]) {
    held = 900 * MIB;
    const waiting = Array.from({ length: 1001 }, async () => gauge.waitFor(1));
    held = 100 * MIB;
    assert.deepEqual([(await Promise.all(waiting)).indexOf(false), gauge.shed], [1000, refused]);
  }
});

test("a read of many quick slices is stopped by the memory it takes, not by their number", () => {
  let held = 90 * MIB;
  const gauge = new MemoryGauge({ limitBytes: 128 * MIB, heldBytes: () => held, now: () => 0 });
  for (let slice = 0; slice < 100; slice++) assert.ok(gauge.admits(MIB, true), `slice ${slice}`);
  while (held < 128 * MIB && gauge.admits(MIB, true)) held += MIB;
  assert.equal(held, 108 * MIB);
});

test("a read that has waited is served while there is space below the bound for all", async () => {
  let now = 0;
  const heldBytes = () => 98 * MIB;
  const gauge = new MemoryGauge({ limitBytes: 128 * MIB, heldBytes, now: () => (now += 500) });
  const waiting = gauge.waitFor(MIB);
  assert.notEqual(waiting, true);
  assert.equal(await waiting, true);
});

test("work survives by the limit of the system, whatever the limit of the flag is", () => {
  const options = { limitBytes: 100 * MIB, heldBytes: () => 90 * MIB };
  assert.ok(new MemoryGauge(options).survives(1000 * MIB));
  const gauge = () => new MemoryGauge({ ...options, hardLimitBytes: () => 200 * MIB });
  assert.deepEqual([gauge().survives(70 * MIB), gauge().survives(90 * MIB)], [true, false]);
});

test("the timer measures at each tick while the process works, and each second while it is idle", () => {
  let [now, idleMs, measurements] = [0, 0, 0];
  const gauge = new MemoryGauge({
    limitBytes: 1000 * MIB,
    heldBytes: () => ++measurements,
    now: () => now,
    idleMs: () => idleMs,
  });
  const ticks: (() => void)[] = [];
  gauge.watch((_ms, work) => ticks.push(work));
  const measurementsIn2s = (workMsPerTick: number): number => {
    measurements = 0;
    for (let tick = 0; tick < 20; tick++) {
      now += 100;
      idleMs += 100 - workMsPerTick;
      ticks[0]!();
    }
    return measurements;
  };
  assert.deepEqual([0, 10, 5, 0].map(measurementsIn2s), [2, 20, 10, 2]);
});

test("only near a hard limit does a start wait for a collection, whenever it has grown", () => {
  const collectionsUnder = (hardMib: number): number[] => {
    let heldMib = 0;
    const collectedAt: number[] = [];
    const gauge = new MemoryGauge({
      limitBytes: 128 * MIB,
      hardLimitBytes: () => hardMib * MIB,
      heldBytes: () => heldMib * MIB,
      collectAtOnce: () => collectedAt.push(heldMib),
    });
    for (heldMib of [80, 90, 97, 99, 102, 98, 103]) gauge.checkStart();
    return collectedAt;
  };
  assert.deepEqual([128, 256, Infinity].map(collectionsUnder), [[97, 102, 103], [], []]);
});

for (const [limitMib, expected] of [
  [128, ["size at 76", "speed at 49"]],
  [1024, []],
] as const) {
  test(`with ${limitMib} MiB, the engine's goal changes ${expected.length} times in a shortage`, () => {
    const limitBytes = limitMib * MIB;
    const goals: string[] = [];
    let [now, percent] = [0, 0];
    const gauge = new MemoryGauge({
      limitBytes,
      heldBytes: () => (limitBytes * percent) / 100,
      now: () => (now += 1000),
      favour: (goal) => goals.push(`${goal} at ${percent}`),
    });
    for (percent of [40, 74, 76, 62, 84, 49, 74]) gauge.admits(1);
    assert.deepEqual(goals, expected);
  });
}

/** A gauge whose surroundings a test sets, in MiB. `tick` lets a second pass. */
function surrounded(given: { hard?: number; setting?: number; heapLimit?: number }) {
  const mib = {
    hard: Infinity,
    setting: Infinity,
    heapLimit: Infinity,
    held: 0,
    heap: 0,
    ...given,
  };
  const seen = { logged: [] as object[], goals: [] as string[], collections: 0 };
  let now = 0;
  const gauge = new MemoryGauge({
    limitBytes: mib.setting * MIB,
    hardLimitBytes: () => mib.hard * MIB,
    heap: { bytes: mib.heapLimit * MIB, remedy: "restart", usedBytes: () => mib.heap * MIB },
    heldBytes: () => mib.held * MIB,
    now: () => now,
    idleMs: () => 0,
    collect: () => seen.collections++,
    favour: (goal) => seen.goals.push(goal),
    onScarce: (fields) => seen.logged.push(fields),
    onNewLimit: (fields) => seen.logged.push(fields),
  });
  const timers: (() => void)[] = [];
  gauge.watch((_ms, work) => timers.push(work));
  const tick = (changes: Partial<typeof mib>): MemoryGauge => {
    Object.assign(mib, changes);
    now += 1000;
    for (const work of timers) work();
    return gauge;
  };
  return { tick, seen };
}

test("a raised hard limit ends the refusals, and the saving of memory", () => {
  const { tick, seen } = surrounded({ hard: 128 });
  assert.ok(!tick({ held: 110 }).admits(1));
  const gauge = tick({ hard: 4096 });
  assert.ok(gauge.admits(MIB));
  assert.equal(gauge.budget.mainBytes, 1024 * MIB);
  assert.deepEqual(seen.goals, ["size", "speed"]);
  assert.deepEqual(seen.logged.at(-1), { "limit-bytes": 4096 * MIB });
});

test("a hard limit that appears later is followed, and so is its removal", () => {
  const { tick, seen } = surrounded({});
  assert.ok(tick({ held: 110 }).admits(1));
  assert.ok(!tick({ hard: 128 }).admits(1));
  assert.match(JSON.stringify(seen.logged.at(-1)), /"remedy":"restart the member.*"refused":1/);
  assert.ok(tick({ hard: Infinity }).admits(1));
});

test("the setting still binds when the hard limit is raised above it", () => {
  const { tick } = surrounded({ hard: 128, setting: 200 });
  assert.equal(tick({ hard: 4096 }).limitBytes, 200 * MIB);
});

test("without a limit of memory, a full heap refuses heavy requests, then light ones", () => {
  const { tick, seen } = surrounded({ heapLimit: 100 });
  const admitted = (heap: number) => [tick({ heap }).admits(200 * MIB), tick({}).admits(1)];
  assert.deepEqual([74, 76, 86].map(admitted), [
    [true, true],
    [false, true],
    [false, false],
  ]);
  const fields = { "heap-bytes": 76 * MIB, "heap-limit-bytes": 100 * MIB, remedy: "restart" };
  assert.deepEqual(seen.logged, [{ ...fields, refused: 1 }]);
});

test("a full heap does not refuse the deletes that empty it", () => {
  const { tick } = surrounded({ hard: 1000, heapLimit: 100 });
  assert.ok(tick({ held: 200, heap: 90 }).survives(10 * MIB));
});

test("the garbage of a heap is collected before it can cause refusals", () => {
  const { tick, seen } = surrounded({ heapLimit: 160 });
  const collectionsAt = (heap: number): number => tick({ heap }) && seen.collections;
  assert.deepEqual([20, 70, 81, 85, 92].map(collectionsAt), [0, 0, 1, 1, 2]);
});

test("the kernel's memory for sockets counts towards a hard limit, but not towards the setting", () => {
  const admits = (limits: { hard?: number; setting?: number }): boolean => {
    const { tick } = surrounded(limits);
    tick({}).sockets = () => 5000;
    return tick({ held: 70 }).admits(1);
  };
  assert.deepEqual([admits({ hard: 100 }), admits({ setting: 100 })], [false, true]);
});

test("a limit stays in effect while no descriptor is free to read it", (t) => {
  const root = rootWith({ "proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "4096\n" });
  const before = cgroupLimitBytes(root);
  const { mock } = t.mock.method(fs, "readFileSync", () => {
    throw Object.assign(new Error("too many open files"), { code: "EMFILE" });
  });
  syncBuiltinESMExports();
  const during = cgroupLimitBytes(root);
  mock.restore();
  syncBuiltinESMExports();
  assert.deepEqual([before, during], [4096, 4096]);
});
