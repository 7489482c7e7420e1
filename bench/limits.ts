/**
 * Takes a member to its limits: a hundred thousand leases, more requests than fit into the
 * memory of its control group, and a delete of all keys that fit. Each step prints one line.
 *
 *   npm run bench -- limits leases [--leases 100000] [--ttl 60] [--kind quord]
 *   npm run bench -- limits memory [--mb 768]     (Linux, root)
 *   npm run bench -- limits delete --mb 128
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { api, decodeMessage, encodeMessage } from "../src/wire/proto/index.ts";
import type { Kind } from "../test/lib/binaries.ts";
import { memoryMib } from "../test/lib/memory.ts";
import { inMemoryGroup } from "../test/lib/memory-group.ts";
import { startMember } from "../test/lib/processes.ts";
import {
  ALL,
  COMPACT,
  fill,
  PUT,
  putRequest,
  RANGE,
  rangeRequest,
  shuffled,
  WATCH,
} from "./lib/data.ts";
import { Wire } from "./lib/wire.ts";

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    leases: { type: "string", default: "100000" },
    ttl: { type: "string", default: "60" },
    mb: { type: "string", default: "768" },
    kind: { type: "string", default: "quord" },
  },
});

const GRANT = "/etcdserverpb.Lease/LeaseGrant";
const KEEP_ALIVE = "/etcdserverpb.Lease/LeaseKeepAlive";
const LEASES = "/etcdserverpb.Lease/LeaseLeases";
const DELETE = "/etcdserverpb.KV/DeleteRange";
const CLIENTS = 100;

const say = (what: object) => console.log(JSON.stringify(what));
const secondsSince = (time: number) => Math.round((performance.now() - time) / 100) / 10;

/** Runs `work` for the numbers from 0 to count - 1, several at a time. */
async function each(count: number, work: (i: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const one = async () => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: CLIENTS }, one));
}

async function leases(): Promise<void> {
  const [count, ttl] = [Number(values.leases), Number(values.ttl)];
  const member = await startMember(values.kind as Kind);
  const wire = await Wire.connect(member.endpoint);
  const before = memoryMib(member.pid).rss;
  let began = performance.now();
  await each(count, (i) =>
    wire.unary(GRANT, encodeMessage(api.LeaseGrantRequest, { ID: BigInt(i + 1), TTL: ttl })),
  );
  say({ granted: count, seconds: secondsSince(began) });
  began = performance.now();
  await keepAlive(wire, count);
  const renewedBy = performance.now();
  const growthMib = Math.round(memoryMib(member.pid).peak - before);
  say({ keptAlive: count, seconds: secondsSince(began), growthMib });
  const left = async () => {
    const reply = await wire.unary(LEASES, new Uint8Array(0));
    return decodeMessage(api.LeaseLeasesResponse, reply).leases.length;
  };
  await sleep(began + (ttl - 1) * 1000 - performance.now());
  const early = count - (await left());
  while ((await left()) > 0) await sleep(500);
  const late = Math.round(performance.now() - renewedBy) / 1000 - ttl;
  say({ goneBeforeTtl: early, lastGoneSecondsAfterTtl: Math.round(late * 10) / 10 });
  wire.close();
  await member.stop();
}

/** Renews each lease once, over one stream. */
async function keepAlive(wire: Wire, count: number): Promise<void> {
  let answered = 0;
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const call = wire.stream(KEEP_ALIVE, (message) => {
    if ((decodeMessage(api.LeaseKeepAliveResponse, message).TTL ?? 0) <= 0) {
      reject(new Error("a lease was gone before its time"));
    }
    if (++answered === count) resolve();
  });
  for (let i = 0; i < count; i++) {
    call.send(encodeMessage(api.LeaseKeepAliveRequest, { ID: BigInt(i + 1) }));
    if (i % 1000 === 999) await sleep(0);
  }
  await promise;
  call.cancel();
}

const WATCH_CONNECTIONS = 100;
const WATCHERS_EACH = 100;
const LISTS = 40;
const BIG_PUTS = 50;
const BIG_BYTES = 1024 * 1024;

async function memory(): Promise<void> {
  const flags = ["--quota-backend-bytes=8589934592"];
  await inMemoryGroup(Number(values.mb) * 1024 * 1024, flags, async (member) => {
    const wire = await Wire.connect(member.endpoint);
    await fill(wire, shuffled(200_000));
    say({ keys: 200_000, rssMib: Math.round(memoryMib(member.pid).rss) });
    const watchers: Wire[] = [];
    for (let i = 0; i < WATCH_CONNECTIONS; i++) {
      const watching = await Wire.connect(member.endpoint);
      const call = watching.stream(WATCH, () => {});
      const create = encodeMessage(api.WatchRequest, {
        createRequest: { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) },
      });
      for (let j = 0; j < WATCHERS_EACH; j++) call.send(create);
      watchers.push(watching);
    }
    say({ watchers: WATCH_CONNECTIONS * WATCHERS_EACH });
    const answers = new Map<string, number>();
    const note = async (what: string, call: Promise<unknown>) => {
      const outcome = await call.then(
        () => "ok",
        (error: unknown) => (error instanceof Error ? error.message : String(error)),
      );
      answers.set(`${what}: ${outcome}`, (answers.get(`${what}: ${outcome}`) ?? 0) + 1);
    };
    const lists = Array.from({ length: LISTS }, async () => {
      const own = await Wire.connect(member.endpoint);
      await note("list", own.unary(RANGE, rangeRequest()));
      own.close();
    });
    const value = new Uint8Array(BIG_BYTES);
    const puts = Array.from({ length: BIG_PUTS }, (_, i) =>
      note("put of 1 MiB", wire.unary(PUT, putRequest(Uint8Array.of(i), value))),
    );
    await Promise.all([...lists, ...puts]);
    for (const watching of watchers) watching.close();
    await note("put afterwards", wire.unary(PUT, putRequest(Uint8Array.of(1))));
    say(Object.fromEntries(answers));
    say({ alive: member.alive(), peakMib: Math.round(memoryMib(member.pid).peak) });
    wire.close();
  });
}

const DELETED_KEYS = 650_000;
const PART_KEYS = 2000;

/** Repeats work that the member refuses, for up to ten seconds. */
async function insist<T>(work: () => Promise<T>): Promise<T> {
  for (const began = performance.now(); ; await sleep(200)) {
    try {
      return await work();
    } catch (error) {
      if (secondsSince(began) > 10) throw error;
    }
  }
}

/** Puts keys until there are enough, or the member takes no more. Returns their number. */
async function fillUp(wire: Wire): Promise<number> {
  const order = shuffled(DELETED_KEYS);
  let count = 0;
  try {
    for (; count < DELETED_KEYS; count += PART_KEYS) {
      const part = Array.from({ length: PART_KEYS }, () => order.next().value as number);
      await insist(() => fill(wire, part.values()));
    }
  } catch (error) {
    say({ filling: (error as Error).message });
  }
  return count;
}

/** The limit is that of the flag, which a member may exceed for a while. */
async function deleteAll(): Promise<void> {
  const flags = [`--memory-limit-bytes=${Number(values.mb) * 1024 * 1024}`];
  const member = await startMember("quord", { flags });
  const wire = await Wire.connect(member.endpoint);
  const heldMib = (): number => Math.round(memoryMib(member.pid).anonymous);
  say({ keys: await fillUp(wire), heldMib: heldMib() });
  const reply = await wire.unary(DELETE, encodeMessage(api.DeleteRangeRequest, ALL));
  const { deleted, header } = decodeMessage(api.DeleteRangeResponse, reply);
  say({ deleted, heldMib: heldMib() });
  const compaction = { revision: header!.revision, physical: true };
  await wire.unary(COMPACT, encodeMessage(api.CompactionRequest, compaction));
  const began = performance.now();
  await insist(() => fill(wire, shuffled(PART_KEYS)));
  await insist(() => wire.unary(RANGE, rangeRequest()));
  say({ servesListsAfterSeconds: secondsSince(began), heldMib: heldMib() });
  wire.close();
  await member.stop();
}

const WORKS: Readonly<Record<string, () => Promise<void>>> = { leases, memory, delete: deleteAll };
const chosen = WORKS[positionals[0] ?? ""];
if (chosen === undefined) throw new Error(`say one of: ${Object.keys(WORKS).join(", ")}`);
await chosen();
