/**
 * Measures a large store of objects of 4 KiB: at 2 GB, at 8 GB beside etcd, or at 20 GB, which are
 * five million objects. `steps.ts` has the steps. A writer sends 100 puts a second during each,
 * and `disk-probe.ts` measures the disk meanwhile.
 *
 *   npm run bench -- size [--gb 20] [--kinds quord,etcd] [--only REGEXP] [--quick]
 *                         [--keep FOLDER | --wal-dir FOLDER]
 *
 * Without --gb, it takes the largest size for which the disk has space. --keep leaves the filled
 * directories in a folder, and later runs use them again. --wal-dir puts the logs into a folder,
 * which should be on another disk. Without it, a run of all steps writes its section of
 * docs/guides/sizing.md. --quick takes 4,000 objects and writes nothing.
 */
import { mkdirSync, rmSync, statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Kind, ROOT } from "../../test/lib/binaries.ts";
import { readArguments, say, skip } from "../../test/lib/cluster/command.ts";
import { cpuSeconds } from "../../test/lib/cpu.ts";
import { quantile } from "../../test/lib/figures.ts";
import { type Memory, memoryMib, resetPeak } from "../../test/lib/memory.ts";
import { dropDir, freshDir } from "../../test/lib/processes.ts";
import { type Puts, startPuts } from "../lib/puts.ts";
import { table } from "../lib/report.ts";
import { writeSection } from "../lib/sections.ts";
import { beyondDisk, startDiskProbe, untilDiskIsCalm, type Write } from "./disk-probe.ts";
import { backupOf, type Step, STEPS } from "./steps.ts";
import { Store } from "./store.ts";

const SIZES_GB = [20, 8, 2];
const QUICK_GB = 0.016;
/** etcd advises no more than this. */
const ETCD_GB = 8;
const OBJECTS_PER_GB = 250_000;
/** The disk that a member takes for each GB of values, with its history and its log. */
const DISK_PER_GB: Readonly<Record<Kind, number>> = { quord: 1.3, etcd: 1.7 };
const LEFT_FREE_GB = 10;
const WRITER = { prefix: "/steady/", valueBytes: 256, keys: 100, perSecond: 100 };

/** A write that is faster than this is no delay of the disk. */
const SLOW_WRITE_MS = 10;

/** Milliseconds. */
interface Waits {
  /** 99.9 % of the puts took no longer. */
  readonly mostPuts: number;
  readonly longestPut: number;
  /** The longest synced write of another program on the disk of the log. */
  readonly longestWrite: number;
  readonly longestBeyondDisk: number;
}

interface Sample {
  readonly seconds: number;
  /** CPU time and memory are those of the first member. */
  readonly cpuSeconds: number;
  /** Undefined if the member was down. */
  readonly waits?: Waits;
  /** Undefined with one voter, which has no elections. */
  readonly elections?: number | undefined;
  readonly peakMib: number;
}

interface Result {
  readonly fileGb: number;
  /** The member's memory after the first step. */
  readonly memory: Memory;
  readonly samples: ReadonlyMap<string, Sample>;
}

const given = readArguments(["gb", "kinds", "only", "keep", "wal-dir"]);
const [keep, walDir] = [given.text("keep"), given.text("wal-dir")];
if (keep !== undefined && walDir !== undefined) throw new Error("--keep cannot keep a --wal-dir");
for (const folder of [keep, walDir]) if (folder) mkdirSync(folder, { recursive: true });
const isChosen = (name: string): boolean => new RegExp(given.text("only") ?? "").test(name);
const steps = Object.keys(STEPS).filter(
  (name) => isChosen(name) || (name === "backup" && isChosen("restore")),
);

function kindsAt(gb: number): Kind[] {
  return (given.text("kinds") ?? (gb === ETCD_GB ? "quord,etcd" : "quord")).split(",") as Kind[];
}

const keptFolder = (kind: Kind, gb: number) => keep && join(keep, `${kind}-${gb}`);

/** The free disk that a size needs: for the directories that are not filled yet, and copies. */
function neededGb(gb: number): number {
  const kinds = kindsAt(gb);
  const unfilled = kinds.filter((kind) => !keep || !Store.isFilled(keptFolder(kind, gb)!));
  const sizes = (some: Kind[]): number[] => some.map((kind) => gb * DISK_PER_GB[kind]);
  const largest = Math.max(...sizes(kinds));
  const directories = keep ? sizes(unfilled).reduce((sum, size) => sum + size, 0) : largest;
  // A backup has a temporary copy beside its compressed one.
  const copies = steps.includes("backup") ? 1.5 : Number(steps.includes("catch-up"));
  return directories + copies * largest + (given.isQuick ? 1 : LEFT_FREE_GB);
}

function chooseSize(): number {
  const { bavail, bsize } = statfsSync(keep ?? tmpdir());
  const freeGb = (bavail * bsize) / 1e9;
  const asked = given.text("gb") ?? (given.isQuick ? QUICK_GB : undefined);
  const sizes = asked === undefined ? SIZES_GB : [Number(asked)];
  const least = sizes.at(-1)!;
  if (!(least > 0)) throw new Error(`--gb must be a number above 0, and is "${asked}"`);
  const lack = `${least} GB need ${neededGb(least).toFixed(0)} GB of disk`;
  return (
    sizes.find((gb) => neededGb(gb) <= freeGb) ?? skip(`${lack}; ${freeGb.toFixed(0)} are free`)
  );
}

async function timed(step: Step, store: Store): Promise<number> {
  const begun = performance.now();
  await step.run(store);
  return (performance.now() - begun) / 1000;
}

async function measure(step: Step, store: Store): Promise<Sample> {
  await step.prepare?.(store);
  if (!given.isQuick && !(await untilDiskIsCalm(store.folder))) {
    say("the disk is still busy, so the next step may be slower than usual");
  }
  const used = (cpuBefore: number) => ({
    cpuSeconds: cpuSeconds(store.member.pid) - cpuBefore,
    peakMib: memoryMib(store.member.pid).peak,
  });
  if (step.isOffline) {
    return { seconds: await timed(step, store), ...used(0) };
  }
  resetPeak(store.member.pid);
  const term = async (): Promise<number> => Number((await store.status()).raftTerm);
  const [termBefore, cpuBefore] = [await term(), cpuSeconds(store.member.pid)];
  const probe = await startDiskProbe(store.logFolder ?? store.folder);
  const writer = await startPuts({ endpoint: store.endpoint, ...WRITER });
  const seconds = await timed(step, store);
  const waits = waitsOf(...(await Promise.all([writer.stop(), probe.stop()])));
  const elections = store.second && (await term()) - termBefore;
  return { seconds, waits, elections, ...used(cpuBefore) };
}

function waitsOf({ latenciesMs, sentAtMs }: Puts, writes: readonly Write[]): Waits {
  const slow = writes.filter(({ ms }) => ms > SLOW_WRITE_MS);
  const beyond = latenciesMs.map((ms, i) => beyondDisk({ atMs: sentAtMs[i]!, ms }, slow));
  return {
    mostPuts: quantile(latenciesMs, 0.999),
    longestPut: quantile(latenciesMs, 1),
    longestWrite: writes.reduce((most, { ms }) => Math.max(most, ms), 0),
    longestBeyondDisk: quantile(beyond, 1),
  };
}

const whole = (value: number | undefined): string =>
  value === undefined ? "-" : Math.round(value).toLocaleString("en");

const COLUMNS: Readonly<Record<string, (sample: Sample) => string>> = {
  seconds: ({ seconds }) => seconds.toFixed(1),
  "CPU seconds": (sample) => sample.cpuSeconds.toFixed(1),
  "99.9 % of puts, ms": ({ waits }) => whole(waits?.mostPuts),
  "longest put, ms": ({ waits }) => whole(waits?.longestPut),
  "longest bare write, ms": ({ waits }) => whole(waits?.longestWrite),
  "longest put beyond the disk, ms": ({ waits }) => whole(waits?.longestBeyondDisk),
  elections: ({ elections }) => whole(elections),
  "peak memory, MiB": ({ peakMib }) => whole(peakMib),
};

async function measureAll(kind: Kind, gb: number): Promise<Result> {
  const folder = keptFolder(kind, gb) ?? freshDir();
  const folders = { data: folder, log: walDir === undefined ? undefined : freshDir(walDir) };
  const store = await Store.open(kind, Math.round(gb * OBJECTS_PER_GB), folders);
  const dropBackup = () => rmSync(backupOf(store), { recursive: true, force: true });
  dropBackup();
  const fileGb = Number((await store.status()).dbSize) / 1e9;
  say(`${kind}: ${whole(store.count)} objects in ${fileGb.toFixed(1)} GB`);
  const samples = new Map<string, Sample>();
  let memory: Memory | undefined;
  for (const name of steps) {
    if (STEPS[name]!.isQuordOnly && kind !== "quord") continue;
    const sample = await measure(STEPS[name]!, store);
    samples.set(name, sample);
    memory ??= memoryMib(store.member.pid);
    const figures = Object.entries(COLUMNS).map(([head, cell]) => `${head}: ${cell(sample)}`);
    say(`${kind} ${name.padEnd(10)} ${figures.join("; ")}`);
  }
  await store.checkCount();
  memory ??= memoryMib(store.member.pid);
  await store.close();
  dropBackup();
  if (keep === undefined) dropDir(folder);
  if (folders.log !== undefined) dropDir(folders.log);
  return { fileGb, memory, samples };
}

function report(kinds: readonly Kind[], results: readonly Result[]): string {
  const each = (cell: (result: Result) => string): string => results.map(cell).join(" / ");
  const rowOf = (name: string): string[] => [
    STEPS[name]!.title,
    ...Object.values(COLUMNS).map((cell) =>
      each(({ samples }) => (samples.has(name) ? cell(samples.get(name)!) : "-")),
    ),
  ];
  const rows = steps.map(rowOf);
  return `${table([`step, ${kinds.join(" / ")}`, ...Object.keys(COLUMNS)], rows)}

The page file has ${each(({ fileGb }) => fileGb.toFixed(1))} GB. After the first step, \
${each(({ memory }) => whole(memory.rss))} MiB are resident, of which \
${each(({ memory }) => whole(memory.anonymous))} MiB are not pages of a file.`;
}

const gb = chooseSize();
const kinds = kindsAt(gb);
const results: Result[] = [];
for (const kind of kinds) results.push(await measureAll(kind, gb));
const text = report(kinds, results);
console.log(`\n${text}`);
const isUsual = ["only", "kinds", "wal-dir"].every((flag) => !given.text(flag));
if (!given.isQuick && SIZES_GB.includes(gb) && isUsual) {
  const body = `${whole(gb * OBJECTS_PER_GB)} objects. Written by \`npm run bench -- size --gb ${gb}\`.`;
  writeSection(`Measured at ${gb} GB`, `${body}\n\n${text}`, join(ROOT, "docs/guides/sizing.md"));
}
process.exit(0);
