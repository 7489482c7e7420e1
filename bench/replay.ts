/**
 * Measures the replay of a backup beside the puts of a live member, and the memory of a restore.
 *
 *   npm run bench -- replay [--puts 500000] [--value 256]
 *
 * The live load is the first of `load`; its generator comes from etcd. The rate of the replay
 * counts the whole command. Exits with 1 if that is less than three times the live rate. With
 * another --value, only the restore is measured.
 */
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { statSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { Recorder } from "../src/commands/quordutl/backup/testkit.ts";
import { utlProgram } from "../test/lib/binaries.ts";
import { cpuSeconds } from "../test/lib/cpu.ts";
import { memoryMib } from "../test/lib/memory.ts";
import { endWithUs, freshDir, startMember } from "../test/lib/processes.ts";
import { measure } from "./lib/generate.ts";
import { LOADS } from "./lib/loads.ts";

const LIVE_VALUE = "256";
const KEYS = 100_000;
const SEGMENT_BYTES = 4 * 1024 * 1024;
const RATIO_MIN = 3;

const { values } = parseArgs({
  options: {
    puts: { type: "string", default: "500000" },
    value: { type: "string", default: LIVE_VALUE },
  },
});
const [puts, valueBytes] = [Number(values.puts), Number(values.value)];

async function record(): Promise<string> {
  const recorder = await Recorder.open(freshDir());
  const value = randomBytes(valueBytes);
  const perSegment = Math.ceil(SEGMENT_BYTES / valueBytes);
  await recorder.snapshot();
  for (let put = 1; put <= puts; put++) {
    recorder.original.put(String((put * 7919) % KEYS).padStart(8, "0"), value);
    if (put % perSegment > 0 && put < puts) continue;
    await Promise.all([recorder.segment(), recorder.original.commit()]);
  }
  await recorder.original.close();
  return recorder.folder;
}

async function restore(folder: string): Promise<{ perSecond: number; cpuMicros: number }> {
  const dir = join(freshDir(), "new");
  const begun = performance.now();
  const args = ["backup", "restore", folder, "--data-dir", dir];
  const child = spawn(utlProgram("quord"), args, { stdio: "inherit" });
  endWithUs(child);
  let [peakMib, cpu] = [0, 0];
  const sampling = setInterval(() => {
    if (child.exitCode !== null) return;
    peakMib = memoryMib(child.pid!).peak || peakMib;
    cpu = cpuSeconds(child.pid!) || cpu;
  }, 20);
  const [status] = await once(child, "exit");
  clearInterval(sampling);
  if (status !== 0) throw new Error(`the restore ended with ${status}`);
  const fileMib = statSync(join(dir, "member/snap/db")).size / 2 ** 20;
  console.log(`a file of ${fileMib.toFixed(0)} MiB with ${peakMib.toFixed(0)} MiB of memory`);
  return { perSecond: (1000 * puts) / (performance.now() - begun), cpuMicros: (1e6 * cpu) / puts };
}

function print(what: string, { perSecond, cpuMicros }: Awaited<ReturnType<typeof restore>>): void {
  console.log(
    `${what}: ${perSecond.toFixed(0)} puts a second, ${cpuMicros.toFixed(1)} us of CPU each`,
  );
}

const replay = await restore(await record());
print("replay", replay);
if (values.value === LIVE_VALUE) {
  const member = await startMember("quord");
  const live = await measure(
    { endpoints: [member.endpoint], pids: [member.pid] },
    LOADS["put-100"],
    3,
  );
  await member.stop();
  print("live", live);
  console.log(`ratio: ${(replay.perSecond / live.perSecond).toFixed(1)}`);
  if (replay.perSecond < RATIO_MIN * live.perSecond) process.exitCode = 1;
}
