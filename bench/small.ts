/**
 * A small store with little memory: clients write 20,000 keys and list all of them, beside a
 * watcher, compactions and defragmentation. Prints how many requests were served and refused.
 *
 *   npm run bench -- small [--mb 128] [--seconds 600] [--keys 20000] [--rate 2000] [--group]
 *
 * --rate is the number of puts a second. It sets how much history gathers between two compactions.
 * With --group the limit is that of a control group (Linux, root), else `--memory-limit-bytes`.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { api, decodeMessage, encodeMessage } from "../src/wire/proto/index.ts";
import { cpuSeconds } from "../test/lib/cpu.ts";
import { memoryMib } from "../test/lib/memory.ts";
import { inMemoryGroup } from "../test/lib/memory-group.ts";
import { type Member, startMember } from "../test/lib/processes.ts";
import {
  ALL,
  COMPACT,
  DEFRAGMENT,
  keyOf,
  PUT,
  putRequest,
  RANGE,
  rangeRequest,
  WATCH,
} from "./lib/data.ts";
import { Wire } from "./lib/wire.ts";

const { values } = parseArgs({
  options: {
    mb: { type: "string", default: "128" },
    seconds: { type: "string", default: "600" },
    keys: { type: "string", default: "20000" },
    rate: { type: "string", default: "2000" },
    group: { type: "boolean", default: false },
  },
});

const WRITERS = 20;
const WRITE_PAUSE_MS = 20;
const LISTERS = 2;
const LIST_PAUSE_MS = 500;
const COMPACT_MS = 60_000;
const REPORT_MS = 10_000;

const keys = Number(values.keys);
const limitBytes = Number(values.mb) * 1024 * 1024;
const counts = new Map<string, number>();

/** Makes a call and counts its result. Resolves with the reply, or undefined after an error. */
async function counted(what: string, call: Promise<Uint8Array>): Promise<Uint8Array | undefined> {
  const add = (how: string) => counts.set(how, (counts.get(how) ?? 0) + 1);
  try {
    const reply = await call;
    add(what);
    return reply;
  } catch (error) {
    add(`${what}: ${(error as Error).message}`);
    return undefined;
  }
}

async function load(member: Member): Promise<void> {
  const begun = performance.now();
  const until = begun + Number(values.seconds) * 1000;
  const isOver = () => performance.now() >= until || !member.alive();
  const wire = await Wire.connect(member.endpoint);
  const watching = await Wire.connect(member.endpoint);
  let events = 0;
  const call = watching.stream(WATCH, (message) => {
    events += decodeMessage(api.WatchResponse, message).events.length;
  });
  call.send(encodeMessage(api.WatchRequest, { createRequest: ALL }));
  let next = 0;
  const write = async () => {
    while (!isOver()) {
      const isAhead = next > ((performance.now() - begun) / 1000) * Number(values.rate);
      if (isAhead) await sleep(WRITE_PAUSE_MS);
      else await counted("put", wire.unary(PUT, putRequest(keyOf(next++ % keys))));
    }
  };
  const list = async () => {
    const own = await Wire.connect(member.endpoint);
    while (!isOver()) {
      await counted("list", own.unary(RANGE, rangeRequest()));
      await sleep(LIST_PAUSE_MS);
    }
    own.close();
  };
  const tidy = async () => {
    for (let at = performance.now(); !isOver(); await sleep(100)) {
      if (performance.now() - at < COMPACT_MS) continue;
      at = performance.now();
      const reply = await counted("get", wire.unary(RANGE, rangeRequest({ countOnly: true })));
      if (reply === undefined) continue;
      const { revision } = decodeMessage(api.RangeResponse, reply).header!;
      await counted(
        "compact",
        wire.unary(COMPACT, encodeMessage(api.CompactionRequest, { revision })),
      );
      await counted("defragment", wire.unary(DEFRAGMENT, new Uint8Array(0)));
    }
  };
  const report = async () => {
    for (let at = performance.now(); !isOver(); await sleep(100)) {
      if (performance.now() - at < REPORT_MS) continue;
      at = performance.now();
      say(member, events);
    }
  };
  const works = [
    ...Array.from({ length: WRITERS }, write),
    ...Array.from({ length: LISTERS }, list),
  ];
  await Promise.all([...works, tidy(), report()]);
  say(member, events);
  wire.close();
  watching.close();
}

function say(member: Member, events: number): void {
  const { anonymous, rss } = memoryMib(member.pid);
  const memory = { anonymousMib: Math.round(anonymous), rssMib: Math.round(rss) };
  console.log(
    JSON.stringify({
      ...Object.fromEntries(counts),
      events,
      ...memory,
      cpu: cpuSeconds(member.pid),
    }),
  );
}

if (values.group) await inMemoryGroup(limitBytes, [], load);
else {
  const member = await startMember("quord", { flags: [`--memory-limit-bytes=${limitBytes}`] });
  await load(member);
  await member.stop();
}
process.exit(0);
