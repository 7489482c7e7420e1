/**
 * Measures what a backup costs. Two members get the same small puts alternately, and a backup
 * follows one of them. Then a member is filled with random values, and backed up with encryption.
 *
 *   npm run bench -- backup [--puts 300000] [--mib 2048]
 */
import { randomBytes } from "node:crypto";
import { parseArgs } from "node:util";
import { kv } from "../src/client/core/index.ts";
import { serverProgram } from "../test/lib/binaries.ts";
import { cpuSeconds } from "../test/lib/cpu.ts";
import { Daemon, freshFile } from "../test/lib/daemon.ts";
import { memoryMib } from "../test/lib/memory.ts";
import { freshDir, type Member, startMember } from "../test/lib/processes.ts";
import { clientOf, putSmall, WARM_UP_PUTS } from "./lib/in-turn.ts";

const MORE_CPU_MAX = 0.1;
const PEAK_MIB_MAX = 200;

const { values } = parseArgs({
  options: {
    puts: { type: "string", default: "300000" },
    mib: { type: "string", default: "2048" },
  },
});

function startBackup({ endpoint }: Member): Promise<Daemon> {
  const key = freshFile("key", randomBytes(32).toString("hex"));
  const flags = [`--to=${freshDir()}`, `--endpoints=${endpoint}`, `--encryption-key-file=${key}`];
  const backup = new Daemon(serverProgram("quord"), ["backup", "--dial-timeout=1m", ...flags]);
  return backup.until(() => backup.log.includes("stored a snapshot"), 10 * 60_000);
}

/** Returns the fraction by which the backup raises the CPU time of its member. */
async function measureCpu(count: number): Promise<number> {
  const members = [await startMember("quord"), await startMember("quord")];
  const clients = members.map(clientOf);
  let [alone, followed, own] = [0, 0, 0];
  // Two equal members differ by a tenth and more, so each has the backup for half of the puts.
  for (const [mine, other] of [members, members.toReversed()]) {
    const backup = await startBackup(mine!);
    await putSmall(clients, WARM_UP_PUTS);
    const pids = [other!, mine!, backup].map(({ pid }) => pid);
    const before = pids.map(cpuSeconds);
    await putSmall(clients, count / 2);
    const used = pids.map((pid, at) => cpuSeconds(pid) - before[at]!);
    [alone, followed, own] = [alone + used[0]!, followed + used[1]!, own + used[2]!];
    await backup.stop();
  }
  const micros = (seconds: number): string => `${((seconds * 1e6) / count).toFixed(1)} µs`;
  const more = followed / alone - 1;
  console.log(
    `CPU time of a put: ${micros(alone)} without a backup, ${micros(followed)} with one ` +
      `(${(100 * more).toFixed(1)} % more); the backup's own process takes ${micros(own)}`,
  );
  for (const client of clients) client.close();
  await Promise.all(members.map((member) => member.kill()));
  return more;
}

/** Returns the highest memory of the backup's process, in MiB. */
async function measureMemory(mib: number): Promise<number> {
  const member = await startMember("quord", { flags: [`--quota-backend-bytes=${2 ** 33}`] });
  const client = clientOf(member);
  for (let at = 0; at < mib; at++) {
    await client.call(kv.put, { key: Buffer.from(`fill/${at}`), value: randomBytes(1 << 20) });
  }
  const backup = await startBackup(member);
  const { peak } = memoryMib(backup.pid);
  console.log(`a backup of ${mib} MiB takes at most ${peak.toFixed(0)} MiB of memory`);
  client.close();
  await Promise.all([backup.stop(), member.kill()]);
  return peak;
}

const more = Number(values.puts) > 0 ? await measureCpu(Number(values.puts)) : 0;
const peak = Number(values.mib) > 0 ? await measureMemory(Number(values.mib)) : 0;
process.exit(more <= MORE_CPU_MAX && peak < PEAK_MIB_MAX ? 0 : 1);
