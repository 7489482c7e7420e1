/** A member with a million keys: what reads and maintenance cost, and how they hold up puts. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { EMPTY_BYTES } from "../../src/common/base/index.ts";
import { api, decodeMessage, encodeMessage } from "../../src/wire/proto/index.ts";
import type { Kind } from "../../test/lib/binaries.ts";
import { cpuSeconds } from "../../test/lib/cpu.ts";
import { quantile } from "../../test/lib/figures.ts";
import { memoryMib, resetPeak } from "../../test/lib/memory.ts";
import { dropDir, freshDir, type Member, startMember } from "../../test/lib/processes.ts";
import {
  COMPACT,
  DEFRAGMENT,
  fill,
  RANGE,
  RANGE_STREAM,
  rangeRequest,
  shuffled,
} from "../lib/data.ts";
import { startPuts } from "../lib/puts.ts";
import { secondsOf } from "../lib/usage.ts";
import { CallError, Wire } from "../lib/wire.ts";
import type { Round, Values } from "./results.ts";

const KEYS = 1_000_000;
/** So many keys are written twice, which gives the compaction something to remove. */
const REWRITTEN = 100_000;
const REST_MS = 3_000;
const WRITER = { prefix: "/steady/", valueBytes: 256, keys: 10_000, perSecond: 200 };
/** The writer goes on for this long after a request, because its effects can come late. */
const AFTERWARDS_MS = 300;
/** A cheap request is repeated for this much CPU time, since the kernel counts in 10 ms. */
const COST_SECONDS = 0.3;

interface Connected {
  readonly member: Member;
  readonly wire: Wire;
}

export function millionKeys(kind: Kind, scale: number): Promise<Round> {
  return withKeys(kind, scale, requests);
}

export function streamAndRestart(kind: Kind, scale: number): Promise<Round> {
  return withKeys(kind, scale, async (to) => ({
    stream: await besidePuts(to, RANGE_STREAM, rangeRequest()),
  }));
}

/** Fills a member, runs `measure`, and times a restart. */
async function withKeys(
  kind: Kind,
  scale: number,
  measure: (to: Connected) => Promise<Round>,
): Promise<Round> {
  const keys = Math.ceil(KEYS * scale);
  const folder = freshDir();
  const options = { dir: join(folder, "data"), isTimed: true };
  const member = await startMember(kind, options);
  const wire = await Wire.connect(member.endpoint);
  await fill(wire, shuffled(keys));
  await fill(wire, [...shuffled(keys)].slice(0, REWRITTEN * scale).values());
  await sleep(REST_MS * scale);
  const round = await measure({ member, wire });
  wire.close();
  await member.stop();
  const again = await startMember(kind, options);
  round.restart = { seconds: (performance.now() - again.startedAt) / 1000 };
  await again.kill();
  dropDir(folder);
  return round;
}

async function requests(to: Connected): Promise<Round> {
  const { rss, anonymous } = memoryMib(to.member.pid);
  const count = rangeRequest({ countOnly: true });
  const { revision } = decodeMessage(api.RangeResponse, await to.wire.unary(RANGE, count)).header!;
  const compaction = encodeMessage(api.CompactionRequest, { revision, physical: true });
  return {
    rest: { memoryMib: rss, heldMib: anonymous },
    count: await costOfRange(to, count),
    page: await costOfRange(to, rangeRequest({ limit: 1000 })),
    compaction: await besidePuts(to, COMPACT, compaction),
    defragment: await besidePuts(to, DEFRAGMENT, EMPTY_BYTES),
    stream: await besidePuts(to, RANGE_STREAM, rangeRequest()),
    range: await besidePuts(to, RANGE, rangeRequest()),
  };
}

async function costOfRange({ member, wire }: Connected, request: Uint8Array): Promise<Values> {
  const before = cpuSeconds(member.pid);
  for (let calls = 1; ; calls++) {
    await wire.unary(RANGE, request);
    const spent = cpuSeconds(member.pid) - before;
    if (spent >= COST_SECONDS) return { cpuMicros: (spent * 1e6) / calls };
  }
}

async function besidePuts(
  { member, wire }: Connected,
  path: string,
  request: Uint8Array,
): Promise<Values> {
  resetPeak(member.pid);
  const writer = await startPuts({ endpoint: member.endpoint, ...WRITER, mayTimeOut: true });
  const seconds = await secondsOf(async () => {
    const status = await wire.stream(path, () => {}, { last: request }).ended;
    if (status.code !== 0) throw new CallError(path, status);
  });
  await sleep(AFTERWARDS_MS);
  const longestPutMs = quantile((await writer.stop()).latenciesMs, 1);
  return { seconds, longestPutMs, memoryMib: memoryMib(member.pid).peak };
}
