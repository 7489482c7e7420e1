// Integration test: the limit of the heap belongs to a whole process, and to its launcher.
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { spawnSync } from "node:child_process";
import { type TestContext, test } from "node:test";
import { ROOT } from "../../../test/lib/binaries.ts";
import { KEY_BYTES, LoadClient, REFUSED } from "../../../test/lib/clients/memory-loads.ts";
import { freshDir, type MemberOptions, startMember } from "../../../test/lib/processes.ts";
import { until } from "../../../test/lib/until.ts";
import { heapLimit } from "./heap.ts";

const MIB = 1024 * 1024;
const NAMESPACES = ["--map-root-user", "--mount"];
const needsMounts = {
  skip: spawnSync("unshare", [...NAMESPACES, "true"]).status !== 0 && "needs a mount namespace",
};

async function started(t: TestContext, options: MemberOptions) {
  const member = await startMember("quord", options);
  const client = new LoadClient(member.ports.client);
  t.after(() => {
    client[Symbol.dispose]();
    return member.kill();
  });
  return { member, client };
}

/** A launcher whose member sees these files in place of those of its control group. */
function launcherIn(group: string, files: Readonly<Record<string, number>>) {
  const dir = freshDir();
  mkdirSync(join(dir, "groups/memory"), { recursive: true });
  const set = (name: string, mib: number): void =>
    writeFileSync(join(dir, "groups", name), `${mib * MIB}\n`);
  for (const [name, mib] of Object.entries(files)) set(name, mib);
  writeFileSync(join(dir, "own"), `${group}\n`);
  const mounts = `mount --bind ${dir}/groups /sys/fs/cgroup && mount --bind ${dir}/own /proc/$$/cgroup`;
  const script = `exec unshare ${NAMESPACES.join(" ")} sh -c '${mounts} && exec "$@"' - ${ROOT}/bin/quord "$@"`;
  const program = join(dir, "quord");
  writeFileSync(program, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return { program, set };
}

test("the least bound of the heap is its limit, and names its remedy", () => {
  const bounds = { v8: 3000, machine: 2000, mappings: 4000 };
  assert.equal(heapLimit(bounds).bytes, 1800);
  assert.match(heapLimit(bounds).remedy, /machine with more memory/);
  assert.match(heapLimit({ ...bounds, v8: 1000 }).remedy, /--max-old-space-size/);
  assert.match(heapLimit({ ...bounds, mappings: 1000 }).remedy, /vm\.max_map_count/);
});

for (const [group, file] of [
  ["0::/", "memory.max"],
  ["0::/", "memory.high"],
  ["4:memory:/", "memory/memory.soft_limit_in_bytes"],
] as const) {
  test(`V8's limit of the heap does not come from ${file}`, needsMounts, () => {
    const others =
      group === "0::/" ? ["memory.max", "memory.high"] : ["memory/memory.limit_in_bytes"];
    const files = { ...Object.fromEntries(others.map((name) => [name, 65_536])), [file]: 256 };
    const probe = join(freshDir(), "probe.cjs");
    writeFileSync(
      probe,
      "console.log(require('v8').getHeapStatistics().heap_size_limit); process.exit()",
    );
    const env = { ...process.env, QUORD_NODE_OPTIONS: `--require=${probe}` };
    const { stdout, stderr } = spawnSync(launcherIn(group, files).program, {
      env,
      encoding: "utf8",
    });
    assert.ok(Number(stdout) > 65_536 * MIB, stdout + stderr);
  });
}

for (const load of ["watches", "leased-keys", "streams"] as const) {
  test(`a member refuses ${load} before the heap that the user has set is full`, async (t) => {
    const env = { QUORD_NODE_OPTIONS: "--max-old-space-size=32" };
    const { member, client } = await started(t, { env });
    const { count, refusal } = await client.fill(load, 1_000_000);
    assert.deepEqual([count > 0, refusal, await client.get()], [true, REFUSED, ""], member.log());
    await until(() =>
      member.log().includes("restart the member with a larger --max-old-space-size"),
    );
  });
}

test("a member keeps to a user's size for the whole heap, and advises no flag beside it", async (t) => {
  const env = { QUORD_NODE_OPTIONS: "--max-heap-size=56" };
  const { member, client } = await started(t, { env });
  const { refusal } = await client.fill("watches", 1_000_000);
  assert.deepEqual([refusal, await client.get()], [REFUSED, ""], member.log());
  await until(() => member.log().includes("restart the member"));
  assert.match(member.log(), /and no --max-heap-size/);
});

test("a member follows its hard limit down and up", needsMounts, async (t) => {
  const { program, set } = launcherIn("0::/", { "memory.max": 4096 });
  const { member, client } = await started(t, { program, env: { ETCD_LOG_LEVEL: "info" } });
  const resize = async (mib: number): Promise<void> => {
    set("memory.max", mib);
    await until(() => new RegExp(`limit has changed.*:${mib * MIB}`).test(member.log()));
  };
  await resize(56);
  assert.equal((await client.fill("keys", (56 * MIB) / KEY_BYTES)).refusal, REFUSED);
  await resize(512);
  assert.equal((await client.fill("keys", (8 * MIB) / KEY_BYTES)).refusal, "");
});
