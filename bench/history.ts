/**
 * Measures a member's CPU time for pages of `History.Changes` beside a page of keys. The store has
 * a million keys, one key that changes now and then, and a small prefix that changed only at first.
 *
 *   npm run bench -- history [--quick]
 */
import { api, decodeMessage, encodeMessage, type Init } from "../src/wire/proto/index.ts";
import { readArguments } from "../test/lib/cluster/command.ts";
import { cpuSeconds } from "../test/lib/cpu.ts";
import { startMember } from "../test/lib/processes.ts";
import { fill, keyOf, PUT, putRequest, RANGE, rangeRequest, shuffled } from "./lib/data.ts";
import { table } from "./lib/report.ts";
import { Wire } from "./lib/wire.ts";

const KEYS = readArguments([]).isQuick ? 200_000 : 1_000_000;
const PAGE = 100;
const ROUND_MS = 2000;

const member = await startMember("quord");
const wire = await Wire.connect(member.endpoint);
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

for (let i = 0; i < PAGE; i++) await wire.unary(PUT, putRequest(bytes(`quiet/${i}`)));
const indexes = shuffled(KEYS);
for (let i = 0; i < PAGE; i++) {
  await fill(wire, Array.from({ length: KEYS / PAGE }, () => indexes.next().value).values());
  await wire.unary(PUT, putRequest(bytes("one")));
}

/** The first half of the calls warms the compiler up. */
async function microsecondsOf(path: string, request: Uint8Array): Promise<string> {
  let microseconds = 0;
  for (let round = 0; round < 2; round++) {
    const [before, until] = [cpuSeconds(member.pid), performance.now() + ROUND_MS];
    let calls = 0;
    for (; performance.now() < until; calls++) await wire.unary(path, request);
    microseconds = ((cpuSeconds(member.pid) - before) * 1e6) / calls;
  }
  return microseconds.toFixed(0);
}

async function changes(what: string, fields: Init<api.ChangesRequest>): Promise<string[]> {
  const path = "/quordpb.History/Changes";
  const request = encodeMessage(api.ChangesRequest, { limit: PAGE, ...fields });
  const page = decodeMessage(api.ChangesResponse, await wire.unary(path, request));
  return [what, `${page.changes.length}`, await microsecondsOf(path, request)];
}

const keys = rangeRequest({ key: keyOf(KEYS / 2), limit: PAGE });
const all = { key: keyOf(0), rangeEnd: keyOf(KEYS) };
const rows = [
  ["keys", `${PAGE}`, await microsecondsOf(RANGE, keys)],
  await changes("changes of a key that was put once", { key: keyOf(7) }),
  await changes("changes of a key that was put all along", { key: bytes("one") }),
  await changes("changes of a quiet prefix", { key: bytes("quiet/"), rangeEnd: bytes("quiet0") }),
  await changes("changes of all keys", all),
  await changes("the most work: changes by a user who made none", { ...all, author: "nobody" }),
];
console.log(table([`a page, among ${KEYS} keys`, "items", "µs"], rows));
wire.close();
await member.stop();
