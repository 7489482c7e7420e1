/**
 * Measures the console in front of a million keys. In Chromium, `tree` has the first view, a folder
 * of 100,000 keys, one of 900 folders and a search, and `writes` has the page while 5,000 keys are
 * written in each second. `lists` times the process's answers for services, leases and space.
 *
 *   npm run bench -- console [--quick] [--server etcd] [--only tree|writes|lists]
 *
 * Exits with 1 if a figure misses its goal.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { chromium } from "playwright-core";
import { textToBytes } from "../src/common/base/index.ts";
import type { SpaceStep } from "../src/apps/console/api/cluster-types.ts";
import { storeTxn } from "../src/client/directory/index.ts";
import { pipelined } from "../src/client/core/index.ts";
import { api, encodeMessage } from "../src/wire/proto/index.ts";
import { Caller } from "../test/clients/console/caller.ts";
import { ConsoleProcess } from "../test/clients/console/process.ts";
import type { Kind } from "../test/lib/binaries.ts";
import { readArguments } from "../test/lib/cluster/command.ts";
import { median } from "../test/lib/figures.ts";
import { startMember } from "../test/lib/processes.ts";
import { needProgram, QUIET_CHROMIUM } from "../test/lib/system-programs.ts";
import { fill, PUT, putRequest, shuffled, TXN } from "./lib/data.ts";
import { table } from "./lib/report.ts";
import { Wire } from "./lib/wire.ts";

const { isQuick, text } = readArguments(["server", "only"]);
const [KEYS, BURST_SECONDS] = isQuick ? [100_000, 8] : [1_000_000, 60];
const [INSTANCES, LEASES] = [KEYS / 100, KEYS / 10];
const WRITES_PER_SECOND = 5000;
const WRITES_UNDER_WAY_MAX = 2000;
const ROUNDS = 5;

type Figure = readonly [what: string, value: number, goal?: number];

const nameOf = (at: number): Uint8Array =>
  textToBytes(
    at < KEYS / 10 ? `sessions/${String(at).padStart(6, "0")}` : `tenants/${at % 900}/${at}`,
  );

const member = await startMember((text("server") ?? "quord") as Kind);
const wire = await Wire.connect(member.endpoint);
await fill(wire, shuffled(KEYS), { keyOf: nameOf, value: textToBytes("on") });
const consoleProcess = await ConsoleProcess.start([`--endpoints=${member.endpoint}`]);
const browser = await chromium.launch({
  executablePath: needProgram("chromium"),
  args: [...QUIET_CHROMIUM],
});

/** Resolves in the page, with its time, at the first frame that has a row with this name. */
const SHOWN = `(name) => new Promise(function look(resolve) {
  const rows = [...document.querySelectorAll(".tree-row")];
  if (rows.some((row) => row.textContent === name)) resolve(performance.now());
  else requestAnimationFrame(() => look(resolve));
})`;

/** A tab with an empty cache, and the milliseconds from its link to its tree. */
async function open() {
  const tab = await browser.newPage();
  await tab.addInitScript(`window.shown = ${SHOWN}; window.first = shown("sessions/")`);
  await tab.goto(await consoleProcess.link());
  return { tab, ms: await tab.evaluate<number>("first") };
}

const { tab: page, ms: firstView } = await open();

/** Milliseconds from an action in the page to a row. */
function timeTo(name: string, action: string): Promise<number> {
  return page.evaluate(
    `(async (start) => { ${action}; return await shown("${name}") - start; })(performance.now())`,
  );
}

const click = (url: string): string => `document.querySelector('a[href=".${url}"]').click()`;
const toTop = () => timeTo("sessions/", click("/keys"));
const toSessions = () => timeTo("000000", click("/keys?prefix=sessions/"));

async function medianMs(measure: () => Promise<number>): Promise<number> {
  const all: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    all.push(await measure());
    await toTop();
  }
  return median(all);
}

async function tree(): Promise<Figure[]> {
  const firstLoadBytes = await page.evaluate<number>(`performance.getEntries()
    .filter(({ initiatorType }) => initiatorType !== undefined && initiatorType !== "fetch")
    .reduce((sum, { encodedBodySize }) => sum + encodedBodySize, 0)`);
  const firstViews = [firstView];
  while (firstViews.length < ROUNDS) {
    const { tab, ms } = await open();
    firstViews.push(ms);
    await tab.close();
  }
  const toTenants = () => timeTo("0/", click("/keys?prefix=tenants/"));
  const type = `const field = document.querySelector("[type=search]");
    field.value = "sessions/00999";
    field.dispatchEvent(new KeyboardEvent("keydown", { key: "Enter" }))`;
  return [
    ["first load, gzipped, kB", firstLoadBytes / 1000, 150],
    ["first view, ms", median(firstViews), 1000],
    [`a folder of ${KEYS / 10} keys, ms`, await medianMs(toSessions), 200],
    ["a folder of 900 folders, ms", await medianMs(toTenants), 200],
    ["a search by prefix, ms", await medianMs(() => timeTo("sessions/009990", type)), 200],
  ];
}

/** Changes the keys of the shown page and of others, and creates some. Resolves with the rate. */
async function burst(): Promise<number> {
  const start = performance.now();
  let [sent, done] = [0, 0];
  for (let ms = 0; ms < BURST_SECONDS * 1000; ms = performance.now() - start) {
    for (; sent < (ms * WRITES_PER_SECOND) / 1000 && sent - done < WRITES_UNDER_WAY_MAX; sent++) {
      const key = sent % 10 === 9 ? textToBytes(`sessions/000050-${sent}`) : nameOf(sent % 10_000);
      void wire.unary(PUT, putRequest(key)).then(() => done++);
    }
    await sleep(10);
  }
  return done / BURST_SECONDS;
}

const debuggerSession = await page.context().newCDPSession(page);
async function heapMegabytes(): Promise<number> {
  await debuggerSession.send("HeapProfiler.collectGarbage");
  return (await debuggerSession.send("Runtime.getHeapUsage")).usedSize / 1e6;
}

async function writes(): Promise<Figure[]> {
  await toSessions();
  const rate = burst();
  const heaps: number[] = [];
  // The last tenth of the time is for opening the folder.
  for (let tenth = 1, start = performance.now(); tenth < 10; tenth++) {
    await sleep(Math.max(0, start + tenth * BURST_SECONDS * 100 - performance.now()));
    heaps.push(await heapMegabytes());
  }
  await toTop();
  const folderMs = await medianMs(toSessions);
  // A sample also has the changes that wait to be shown, so the lowest of three counts.
  const growth = Math.min(...heaps.slice(-3)) - Math.min(...heaps.slice(0, 3));
  console.log(`the heap in MB: ${heaps.map((heap) => heap.toFixed(1)).join(" ")}`);
  return [
    [`a folder at ${Math.round(await rate)} writes a second, ms`, folderMs, 500],
    [`growth of the heap in ${BURST_SECONDS} s of that, MB`, growth, 1],
  ];
}

async function sendMany(path: string, count: number, requestOf: (at: number) => Uint8Array) {
  const send = (at: number) => wire.unary(path, requestOf(at));
  for await (const _ of pipelined(shuffled(count), send, WRITES_UNDER_WAY_MAX));
}

async function lists(): Promise<Figure[]> {
  await page.close();
  await sendMany("/etcdserverpb.Lease/LeaseGrant", LEASES, (at) =>
    encodeMessage(api.LeaseGrantRequest, { ID: BigInt(at + 1), TTL: 3600 }),
  );
  await sendMany(TXN, INSTANCES, (at) => {
    const address = `10.0.${at >> 8}.${at & 255}:80`;
    const offer = { service: `service-${at % 100}`, address, tags: ["v1"], metadata: { at } };
    return encodeMessage(api.TxnRequest, storeTxn(offer, BigInt(at + 1)));
  });
  const caller = await Caller.of(await consoleProcess.link());
  const get = async (path: string) => {
    const start = performance.now();
    const { status, text: json } = await caller.ask(`GET ${path}`);
    if (status !== 200) throw new Error(`${path}: ${json}`);
    return { json, ms: performance.now() - start };
  };
  const answerMs = async (path: string): Promise<number> => {
    const all: number[] = [];
    while (all.length < ROUNDS) all.push((await get(path)).ms);
    return median(all);
  };
  const figures: Figure[] = [
    [`the services of ${INSTANCES} instances, ms`, await answerMs("/api/services")],
    [`a page of ${LEASES} leases, ms`, await answerMs("/api/leases")],
    ["a search for locks among them, ms", await answerMs("/api/locks")],
  ];
  const steps: number[] = [];
  for (let query: string | undefined = ""; query !== undefined; ) {
    const { json, ms } = await get(`/api/cluster/space?${query}`);
    const { next }: SpaceStep = JSON.parse(json);
    steps.push(ms);
    query = next && `from=${encodeURIComponent(next.from.key!)}&limit=${next.limit}`;
  }
  return [
    ...figures,
    ["the space of all keys, without rests, ms", steps.reduce((sum, ms) => sum + ms)],
    [`the longest of its ${steps.length} steps, ms`, Math.max(...steps)],
  ];
}

const figures: Figure[] = [];
for (const part of [tree, writes, lists]) {
  if ((text("only") ?? part.name) === part.name) figures.push(...(await part()));
}
console.log(
  table(
    ["what", "measured", "goal"],
    figures.map(([what, value, goal]) => [what, value.toFixed(1), `${goal ?? ""}`]),
  ),
);
await browser.close();
await consoleProcess.stop();
process.exit(figures.every(([, value, goal = Infinity]) => value <= goal) ? 0 : 1);
