/**
 * Measures the console in Chromium, in front of a million keys: the first view, a folder of 100,000
 * keys, one of 900 folders, a search, and the page while 5,000 keys are written in each second.
 *
 *   npm run bench -- console [--quick] [--server etcd]
 *
 * Exits with 1 if a figure misses its goal.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { chromium } from "playwright-core";
import { textToBytes } from "../src/common/base/index.ts";
import { ConsoleProcess } from "../test/clients/console/process.ts";
import type { Kind } from "../test/lib/binaries.ts";
import { readArguments } from "../test/lib/cluster/command.ts";
import { median } from "../test/lib/figures.ts";
import { startMember } from "../test/lib/processes.ts";
import { needProgram, QUIET_CHROMIUM } from "../test/lib/system-programs.ts";
import { fill, PUT, putRequest, shuffled } from "./lib/data.ts";
import { table } from "./lib/report.ts";
import { Wire } from "./lib/wire.ts";

const { isQuick, text } = readArguments(["server"]);
const [KEYS, BURST_SECONDS] = isQuick ? [100_000, 8] : [1_000_000, 16];
const WRITES_PER_SECOND = 5000;
const WRITES_UNDER_WAY_MAX = 2000;
const ROUNDS = 5;

const nameOf = (at: number): Uint8Array =>
  textToBytes(
    at < KEYS / 10 ? `sessions/${String(at).padStart(6, "0")}` : `tenants/${at % 900}/${at}`,
  );

const member = await startMember((text("server") ?? "quord") as Kind);
const wire = await Wire.connect(member.endpoint);
await fill(wire, shuffled(KEYS), { keyOf: nameOf, value: textToBytes("on") });
const site = await ConsoleProcess.start([`--endpoints=${member.endpoint}`]);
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
  await tab.goto(await site.link());
  return { tab, ms: await tab.evaluate<number>("first") };
}

const firstViews: number[] = [];
for (let round = 1; round < ROUNDS; round++) {
  const { tab, ms } = await open();
  firstViews.push(ms);
  await tab.close();
}
const { tab: page, ms: lastView } = await open();
const firstLoadBytes = await page.evaluate<number>(`performance.getEntries()
  .filter(({ initiatorType }) => initiatorType !== undefined && initiatorType !== "fetch")
  .reduce((sum, { encodedBodySize }) => sum + encodedBodySize, 0)`);

/** Milliseconds from an action in the page to a row. */
function timeTo(name: string, action: string): Promise<number> {
  return page.evaluate(
    `(async (start) => { ${action}; return await shown("${name}") - start; })(performance.now())`,
  );
}

const click = (url: string): string => `document.querySelector('a[href="${url}"]').click()`;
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

const folderMs = await medianMs(toSessions);
const foldersMs = await medianMs(() => timeTo("0/", click("/keys?prefix=tenants/")));
const type = `const field = document.querySelector("[type=search]"); field.value = "sessions/00999";
  field.dispatchEvent(new KeyboardEvent("keydown", { key: "Enter" }))`;
const searchMs = await medianMs(() => timeTo("sessions/009990", type));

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

await toSessions();
const rate = burst();
const heaps: number[] = [];
for (let quarter = 0; quarter < 3; quarter++) {
  await sleep(BURST_SECONDS * 250);
  heaps.push(await heapMegabytes());
}
await toTop();
const busyFolderMs = await medianMs(toSessions);
const writesPerSecond = await rate;

const figures: readonly (readonly [what: string, value: number, goal: number])[] = [
  ["first load, gzipped, kB", firstLoadBytes / 1000, 150],
  ["first view, ms", median([...firstViews, lastView]), 1000],
  [`a folder of ${KEYS / 10} keys, ms`, folderMs, 200],
  ["a folder of 900 folders, ms", foldersMs, 200],
  ["a search by prefix, ms", searchMs, 200],
  [`a folder at ${Math.round(writesPerSecond)} writes a second, ms`, busyFolderMs, 500],
  [
    `growth of the heap in ${BURST_SECONDS / 2} s of that, from ${heaps[0]!.toFixed(1)} MB`,
    heaps[2]! - heaps[0]!,
    1,
  ],
];
console.log(
  table(
    ["what", "measured", "goal"],
    figures.map(([what, value, goal]) => [what, value.toFixed(1), `${goal}`]),
  ),
);
await browser.close();
await site.stop();
process.exit(figures.every(([, value, goal]) => value <= goal) ? 0 : 1);
