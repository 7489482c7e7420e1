/**
 * Sends single requests that are as costly as the size limits allow, while another client puts and
 * a third asks for `/version`, each one request after the other.
 *
 *   npm run stalls -- [--only REGEXP] [--kind quord]
 *
 * A wait is given twice: by the clock, and as the CPU time of the server's main thread meanwhile,
 * which a busy machine hardly changes. The command fails when that is above 200 ms. A put may wait
 * longer for a transaction that writes, because writes are applied in order.
 */
import { readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { PUT, putRequest } from "../../bench/data.ts";
import { Wire } from "../../bench/wire.ts";
import type { Kind } from "../lib/binaries.ts";
import { type Member, startMember } from "../lib/processes.ts";
import { COSTLY, type Costly } from "./costly.ts";

const WAIT_MS_MAX = 200;
/** Requests of the other clients after the answer: the server may still write to its log. */
const AFTERWARDS = 5;

interface Wait {
  ms: number;
  cpuMs: number;
}

/** The longest wait for an answer to `ask` until `work` has ended. */
async function longestWait(
  { pid }: Member,
  ask: () => Promise<unknown>,
  work: Promise<unknown>,
): Promise<Wait> {
  const cpuMs = () => Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, "latin1")) / 1e6;
  const longest = { ms: 0, cpuMs: 0 };
  let left = Number.POSITIVE_INFINITY;
  void work.then(() => (left = AFTERWARDS));
  while (left-- > 0) {
    const before = { ms: performance.now(), cpuMs: cpuMs() };
    await ask();
    longest.ms = Math.max(longest.ms, performance.now() - before.ms);
    longest.cpuMs = Math.max(longest.cpuMs, cpuMs() - before.cpuMs);
  }
  return longest;
}

/** Prints the waits beside one request, and returns whether they are short enough. */
async function measure(kind: Kind, { name, prepare, isLongWrite }: Costly): Promise<boolean> {
  const send = prepare();
  const member = await startMember(kind);
  try {
    const wire = await Wire.connect(member.endpoint);
    const put = () => wire.unary(PUT, putRequest(Buffer.from("other"), Buffer.alloc(8)));
    const version = async () => (await fetch(`http://${member.endpoint}/version`)).text();
    await Promise.all([put(), version()]);
    const answer = send(member.ports).catch((error: Error) => error.message);
    const waits = await Promise.all([version, put].map((ask) => longestWait(member, ask, answer)));
    wire.close();
    const holds = waits.slice(0, isLongWrite ? 1 : 2).every(({ cpuMs }) => cpuMs <= WAIT_MS_MAX);
    const shown = waits.map(({ ms, cpuMs }) =>
      `${ms.toFixed(0)} (${cpuMs.toFixed(0)})`.padStart(12),
    );
    console.log(
      name.padEnd(44),
      ...shown,
      holds ? "ok    " : "FAILED",
      (await answer).slice(0, 60),
    );
    return holds;
  } catch (error) {
    console.log(name.padEnd(44), "FAILED", String(error), member.log().slice(-500));
    return false;
  } finally {
    await member.kill();
  }
}

const { values } = parseArgs({
  options: { only: { type: "string", default: "" }, kind: { type: "string", default: "quord" } },
});
console.log("request, longest wait in ms (of CPU) for /version and for a put, answer");
let failed = 0;
for (const costly of COSTLY.filter(({ name }) => new RegExp(values.only).test(name))) {
  if (!(await measure(values.kind as Kind, costly))) failed++;
}
process.exit(failed === 0 ? 0 : 1);
