/**
 * One client floods a server while another sends puts one after the other. Measures how much the
 * puts suffer and how much the server's memory grows, beside etcd if that is built.
 *
 *   npm run suite -- floods [--only REGEXP] [--seconds 10] [--kind quord,etcd] [--sample]
 *
 * The goal is 80 % of the usual rate of puts, no put longer than 200 ms, and at most 150 MiB of
 * growth. The command fails only if quord misses that by far, since a smaller miss may be due to
 * the machine. `--sample` runs a few short floods beside other checks. Then only a failed put or
 * the growth can fail the run.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { fill, PUT, putRequest, shuffled } from "../../../bench/lib/data.ts";
import { startPuts } from "../../../bench/lib/puts.ts";
import { Wire } from "../../../bench/lib/wire.ts";
import { type Kind, peer } from "../../lib/binaries.ts";
import { cpuSeconds } from "../../lib/cpu.ts";
import { type Memory, memoryMib } from "../../lib/memory.ts";
import { type Member, startMember } from "../../lib/processes.ts";
import { BIG_BYTES, BIG_KEY, FLOODS, type Flood, LIST, LIST_KEYS } from "./list.ts";
import { prepareFlood } from "./sender.ts";

const KEYS = 20_000;
const LOOK_MS = 100;
/** Within this time V8 has compiled the code that puts need. */
const WARM_UP_MS = 3000;
/** The flood begins this long after the puts. */
const HEAD_START_MS = 100;

/** The limits beyond which the goal is missed by far, and the command fails. */
const RATE_MIN = 0.2;
const PUT_MS_MAX = 1000;
const GROWTH_MIB_MAX = 300;

const SAMPLE = /^(metrics, unread|ranges, reset|ranges, unread)$/;

interface Puts {
  readonly perSecond: number;
  readonly longestMs: number;
  /** The CPU usage of the server, in cores. */
  readonly cpu: number;
}

interface Outcome {
  readonly before: Puts;
  readonly during: Puts;
  readonly growth: Pick<Memory, "rss" | "anonymous">;
}

async function startFilled(kind: Kind): Promise<Member> {
  const member = await startMember(kind);
  const wire = await Wire.connect(member.endpoint);
  await fill(wire, shuffled(KEYS));
  const value = Buffer.alloc(BIG_BYTES, "b");
  await wire.unary(PUT, putRequest(BIG_KEY, value));
  for (let i = 0; i < LIST_KEYS; i++) {
    await wire.unary(PUT, putRequest(Buffer.concat([LIST.key, Buffer.from([i])]), value));
  }
  wire.close();
  return member;
}

async function putFor(member: Member, ms: number): Promise<Puts> {
  const { endpoint, pid } = member;
  const putting = await startPuts({ endpoint, prefix: "put/", valueBytes: 256, keys: 1000 });
  // A put may fail before `stop` waits for the result.
  putting.done.catch(() => {});
  const cpuBefore = cpuSeconds(pid);
  await sleep(ms);
  const cpu = (cpuSeconds(pid) - cpuBefore) / (ms / 1000);
  const { latenciesMs } = await putting.stop();
  const longestMs = Math.max(...latenciesMs);
  return { perSecond: latenciesMs.length / (ms / 1000), longestMs, cpu };
}

/** Samples the member's memory until the returned function is called. */
function watchMemory({ pid }: Member): () => Outcome["growth"] {
  const calm = memoryMib(pid);
  let rss = 0;
  let anonymous = 0;
  const timer = setInterval(() => {
    const now = memoryMib(pid);
    rss = Math.max(rss, now.rss - calm.rss);
    anonymous = Math.max(anonymous, now.anonymous - calm.anonymous);
  }, LOOK_MS);
  return () => {
    clearInterval(timer);
    return { rss, anonymous };
  };
}

async function run(kind: Kind, flood: Flood, ms: number): Promise<Outcome> {
  const member = await startFilled(kind);
  try {
    return await floodOne(member, flood, ms);
  } finally {
    await member.kill();
  }
}

async function floodOne(member: Member, { name }: Flood, ms: number): Promise<Outcome> {
  const flood = await prepareFlood({ name, port: member.ports.client });
  await putFor(member, WARM_UP_MS);
  const before = await putFor(member, ms);
  const stopWatching = watchMemory(member);
  setTimeout(() => flood.begin(), HEAD_START_MS);
  try {
    const during = await putFor(member, ms);
    return { before, during, growth: stopWatching() };
  } finally {
    stopWatching();
    await flood.end();
  }
}

/** `outcome` is the error's text if a put has failed. */
function lineOf({ name }: Flood, kind: string, outcome: Outcome | string): string {
  if (typeof outcome === "string") return `${name.padEnd(40)} ${kind.padEnd(6)} ${outcome}`;
  const { before, during, growth } = outcome;
  const percent = (part: number) => `${Math.round(part * 100)} %`;
  return [
    name.padEnd(40),
    kind.padEnd(6),
    `${before.perSecond.toFixed(0)}/s`.padStart(7),
    percent(during.perSecond / before.perSecond).padStart(6),
    `${during.longestMs.toFixed(0)} ms`.padStart(8),
    `+${growth.rss.toFixed(0)} MiB`.padStart(10),
    `(+${growth.anonymous.toFixed(0)})`.padStart(7),
    `${percent(before.cpu)} to ${percent(during.cpu)}`.padStart(16),
  ].join(" ");
}

function isFarOff({ limits }: Flood, outcome: Outcome | string, isTimed: boolean): boolean {
  if (typeof outcome === "string") return true;
  const { before, during, growth } = outcome;
  const { rateMin = RATE_MIN, growthMibMax = GROWTH_MIB_MAX } = limits ?? {};
  const isSlow = during.perSecond < rateMin * before.perSecond || during.longestMs > PUT_MS_MAX;
  return (isTimed && isSlow) || growth.rss > growthMibMax;
}

async function main(): Promise<number> {
  const { values } = parseArgs({
    options: {
      only: { type: "string", default: "" },
      seconds: { type: "string" },
      kind: { type: "string" },
      sample: { type: "boolean", default: false },
    },
  });
  const only = values.sample ? SAMPLE : new RegExp(values.only);
  const ms = Number(values.seconds ?? (values.sample ? 3 : 10)) * 1000;
  const withEtcd = peer("etcd") !== undefined && !values.sample;
  const kinds = (values.kind ?? (withEtcd ? "quord,etcd" : "quord")).split(",") as Kind[];
  console.log("flood, server, puts before, during, the longest, growth (anonymous), processor");
  let failed = 0;
  for (const flood of FLOODS.filter(({ name }) => only.test(name))) {
    for (const kind of kinds) {
      const outcome = await run(kind, flood, ms).catch((error: Error) => error.message);
      const isFailure = kind === "quord" && isFarOff(flood, outcome, !values.sample);
      if (isFailure) failed++;
      console.log(lineOf(flood, kind, outcome) + (isFailure ? "  FAILED" : ""));
    }
  }
  return failed === 0 ? 0 : 1;
}

process.exit(await main());
