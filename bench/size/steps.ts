/** The steps of a large store. Each one throws if an answer is wrong or missing. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { kv } from "../../src/client/core/index.ts";
import { bytesToText, EMPTY_BYTES, keyAfter } from "../../src/common/base/index.ts";
import { api, decodeMessage, encodeMessage } from "../../src/wire/proto/index.ts";
import { Caller } from "../../test/clients/console/caller.ts";
import { ConsoleProcess } from "../../test/clients/console/process.ts";
import { ctlProgram, serverProgram, utlProgram } from "../../test/lib/binaries.ts";
import { metric } from "../../test/lib/cluster/metrics.ts";
import { run } from "../../test/lib/processes.ts";
import { RANGE, shuffled, SNAPSHOT, WATCH } from "../lib/data.ts";
import { Wire } from "../lib/wire.ts";
import type { LoadName } from "../figures/labels.ts";
import { ALL_OBJECTS, keyOf, namespace, NAMESPACES } from "./objects.ts";
import { STEP_MS_MAX, type Store } from "./store.ts";

export interface Step {
  readonly name: LoadName;
  /** Work before the measurement. */
  readonly prepare?: (store: Store) => Promise<unknown>;
  readonly run: (store: Store) => Promise<unknown>;
  /** The member is down, so no writer runs. */
  readonly isOffline?: boolean;
}

/** These steps do the same work in a store of any size, but for one that has fewer objects. */
const LISTED = 100_000;
const UPDATED = 50_000;
const PAGE = 500;

/** In the order in which they run. The second member votes from `join` until `snapshot`. */
export const STEPS: readonly Step[] = [
  {
    name: "start",
    prepare: (store) => update(store).then(() => store.member.kill()),
    run: (store) => store.start(),
    isOffline: true,
  },
  { name: "join", run: (store) => store.addSecond() },
  { name: "pages", run: pages },
  { name: "watches", run: watches },
  { name: "history", run: history },
  { name: "console", run: consoleRequests },
  { name: "usage", run: usage },
  { name: "compaction", prepare: beforeCompaction, run: compaction },
  { name: "snapshot", prepare: (store) => store.removeSecond(), run: snapshot },
  { name: "backup", run: backup },
  { name: "restore", prepare: lose, run: restore, isOffline: true },
];

function expect(what: string, actual: number, wanted: number): void {
  if (actual !== wanted) throw new Error(`${what}: ${actual} instead of ${wanted}`);
}

async function command(program: string, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(program, args, { timeoutMs: STEP_MS_MAX });
  if (code !== 0) throw new Error(`${args.join(" ")}: exit code ${code}\n${stderr}`);
  return stdout;
}

const ctl = ({ kind, endpoint }: Store, ...args: string[]): Promise<string> =>
  command(ctlProgram(kind), `--endpoints=${endpoint}`, ...args);

/** Updates objects all over the store. */
function update(store: Store): Promise<void> {
  const indexes = shuffled(store.count);
  const length = Math.min(UPDATED, store.count);
  return store.put(Array.from({ length }, () => indexes.next().value).values());
}

/** Lists as Kubernetes does: each page asks for all the rest, at the revision of the first. */
async function pages(store: Store): Promise<void> {
  const wire = await Wire.connect(store.endpoint);
  const request = { ...ALL_OBJECTS, limit: PAGE, revision: await store.revision() };
  for (let listed = 0; listed < Math.min(LISTED, store.count); listed += PAGE) {
    const reply = await wire.unary(RANGE, encodeMessage(api.RangeRequest, request));
    const { kvs, count } = decodeMessage(api.RangeResponse, reply);
    expect("objects that are left", count, store.count - listed);
    request.key = keyAfter(kvs.at(-1)!.key);
  }
  wire.close();
}

async function watches(store: Store): Promise<void> {
  const startRevision = (await store.revision()) + 1;
  await Promise.all([watchUpdates(store, startRevision), update(store)]);
  await watchUpdates(store, startRevision);
}

/** One watcher for each namespace reads the events of `update`, with the previous values. */
async function watchUpdates(store: Store, startRevision: number): Promise<void> {
  const wire = await Wire.connect(store.endpoint);
  const wanted = Math.min(UPDATED, store.count);
  let events = 0;
  const call = wire.stream(WATCH, (message) => {
    const response = decodeMessage(api.WatchResponse, message);
    events += response.events.length;
    if (events >= wanted || response.canceled) call.cancel();
  });
  for (let number = 0; number < NAMESPACES; number++) {
    const createRequest = { ...namespace(number), startRevision, prevKv: true };
    call.send(encodeMessage(api.WatchRequest, { createRequest }));
  }
  await Promise.race([call.ended, sleep(STEP_MS_MAX, undefined, { ref: false })]);
  expect("events", events, wanted);
  wire.close();
}

/** The last call asks for changes from the beginning of the history, far behind the newest. */
async function history(store: Store): Promise<void> {
  const page = ["--prefix", "--limit=100", "--keys-only"];
  await ctl(store, "history", bytesToText(keyOf(1)));
  await ctl(store, "history", bytesToText(namespace(1).key), ...page);
  await ctl(store, "history", "/registry/", ...page);
  await ctl(store, "history", "/registry/", ...page, "--since=1h ago");
}

const CONSOLE_PATHS = [
  "/api/cluster",
  "/v1/keys?delimiter=/&values=false",
  "/v1/keys?prefix=/registry/pods/&delimiter=/&values=false",
  "/v1/keys?prefix=/registry/pods/namespace-7/&delimiter=/&values=false",
  "/api/prefix?prefix=/registry/",
  "/api/search?prefix=/registry/&q=absent&in=names",
  "/api/search?prefix=/registry/&q=absent&in=values",
  "/api/cluster/space?limit=5000",
  "/v1/history?prefix=/registry/&limit=100&previous=true",
];

async function consoleRequests({ endpoint }: Store): Promise<void> {
  const running = await ConsoleProcess.start([`--endpoints=${endpoint}`]);
  const caller = await Caller.of(await running.link());
  for (const path of CONSOLE_PATHS) {
    const { status, text } = await caller.ask(`GET ${path}`);
    if (status !== 200) throw new Error(`${path}: ${status} ${text}`);
  }
  await running.stop();
}

async function usage(store: Store): Promise<void> {
  const table = await ctl(store, "usage", "/registry/pods/");
  if (!table.includes("namespace-")) throw new Error(`usage names no namespace:\n${table}`);
}

/** The finished compactions of each member. */
function compactionCounts({ member, second }: Store): Promise<number[]> {
  const name = "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds_count";
  const members = [member, second?.member ?? []].flat();
  return Promise.all(members.map(({ endpoint }) => metric(endpoint, name)));
}

/** The first scrape builds a member's tables of metrics, which is no cost of a compaction. */
async function beforeCompaction(store: Store): Promise<void> {
  await compactionCounts(store);
  await update(store);
}

/** As with Kubernetes, no client waits for the compaction. It ends when all members are done. */
async function compaction(store: Store): Promise<void> {
  const before = await compactionCounts(store);
  const isDone = async () => (await compactionCounts(store)).every((n, i) => n > before[i]!);
  await store.client.call(kv.compact, { revision: await store.revision() });
  for (const end = performance.now() + STEP_MS_MAX; !(await isDone()); await sleep(500)) {
    if (performance.now() > end) throw new Error("the compaction does not end");
  }
}

/** This is all that a member does for a backup which another machine makes. */
async function snapshot(store: Store): Promise<void> {
  const wire = await Wire.connect(store.endpoint);
  let missing = Number((await store.status()).dbSizeInUse);
  const count = ({ length }: Uint8Array): void => void (missing = Math.max(0, missing - length));
  const { code } = await wire.stream(SNAPSHOT, count, { last: EMPTY_BYTES }).ended;
  expect("the status of the snapshot", code, 0);
  expect("missing bytes", missing, 0);
  wire.close();
}

const backupOf = ({ folder }: Store): string => join(folder, "backup");

function backup(store: Store): Promise<string> {
  const to = backupOf(store);
  if (store.kind === "etcd") return ctl(store, "snapshot", "save", to);
  const flags = ["--once", `--to=${to}`, `--endpoints=${store.endpoint}`];
  return command(serverProgram("quord"), "backup", ...flags);
}

/** The restored directory takes the place of the original, so that the disk need not hold both. */
async function lose(store: Store): Promise<void> {
  await store.member.kill();
  rmSync(store.dataDir, { recursive: true });
}

async function restore(store: Store): Promise<void> {
  const { kind, dataDir, peerUrl } = store;
  const flags = [`--data-dir=${dataDir}`, "--name=m", `--initial-cluster=m=${peerUrl}`];
  flags.push(`--initial-advertise-peer-urls=${peerUrl}`);
  const group = kind === "etcd" ? "snapshot" : "backup";
  await command(utlProgram(kind), group, "restore", backupOf(store), ...flags);
  await store.start();
}
