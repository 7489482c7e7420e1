/** One deployment to many machines, of which three are real agents. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { Deadline, kv } from "../../src/client/core/index.ts";
import { ctlProgram, type Kind } from "../../test/lib/binaries.ts";
import { say } from "../../test/lib/cluster/command.ts";
import { freshFile } from "../../test/lib/daemon.ts";
import { endWithUs, run } from "../../test/lib/processes.ts";
import { until } from "../../test/lib/until.ts";
import { Machines } from "../followers/machines.ts";
import { KEY, Store } from "../followers/store.ts";
import { MeteredAgent } from "./metered-agent.ts";
import { Writes } from "./writes.ts";

const HOLD_SECONDS = 2;
const HUNG_MS = 600_000;
const LINE_BYTES = 64;
/** The default limits of a few seconds would end the command on a busy machine. */
const LIMITS = ["--dial-timeout=1m", "--command-timeout=1m"];

export interface Measured {
  readonly fileWrites: number;
  /** What the real agent that has received most has received, as a multiple of the file's size. */
  readonly filesReceived: number;
  /** From the start of the command to its first batch. */
  readonly planSeconds: number;
  readonly batches: readonly Batch[];
  /** From the change of the key to the end of the command. */
  readonly endSeconds: number;
}

export interface Batch {
  readonly machines: number;
  /** Until the last of the machines had the file. */
  readonly workSeconds: number;
  /** The rest of the time until the next batch or the change of the key, without the hold. */
  readonly addedSeconds: number;
}

/** A line of the command's output, and when it came, by `Date.now()`. */
interface Line {
  readonly at: number;
  readonly event: string;
  readonly machines: readonly string[];
  readonly revision: number;
}

export async function measure(kind: Kind, count: number, bytes: number): Promise<Measured> {
  await using store = await Store.start(kind);
  say(`${kind} serves`);
  const present = settingsOf(bytes);
  const put = { key: Buffer.from(KEY), value: Buffer.from(present) };
  await store.client.call(kv.put, put, { deadline: Deadline.in(HUNG_MS) });
  const urls = store.voters.map(({ url }) => url);
  const start = { count, urls, tls: store.tls, key: KEY, reports: true, takesStages: true };
  await using stack = new AsyncDisposableStack();
  stack.use(await Machines.start(start));
  say("  the reporters have the file");
  // By their names, the agents come first, in the middle and last.
  const names = ["agent", `web${Math.floor(count / 2)}-agent`, `web${count}-agent`];
  const agents = names.map(() => stack.use(new MeteredAgent()));
  await Promise.all(agents.map((agent, at) => agent.start(names[at]!, store, urls[at]!)));
  await awaitReports(store, count + agents.length);

  const file = present.replace("version: 1", "version: 2");
  using writes = await Writes.watch(store.client, file);
  for (const agent of agents) agent.receivedBytes = 0;
  const startedAt = Date.now();
  const lines = await deploy(store, file);
  const steps = lines.filter(({ event }) => event === "batch" || event === "committed");
  await until(() => writes.revision >= steps.at(-1)!.revision);
  return {
    fileWrites: writes.ofFile,
    filesReceived: Math.max(...agents.map(({ receivedBytes }) => receivedBytes)) / file.length,
    planSeconds: (steps[0]!.at - startedAt) / 1000,
    batches: steps.slice(0, -1).map((step, at) => batchOf(step, steps[at + 1]!, writes)),
    endSeconds: (lines.at(-1)!.at - steps.at(-1)!.at) / 1000,
  };
}

function batchOf({ at, machines }: Line, next: Line, { stagedAt }: Writes): Batch {
  const doneAt = Math.max(at, ...machines.map((machine) => stagedAt.get(machine)!));
  return {
    machines: machines.length,
    workSeconds: (doneAt - at) / 1000,
    addedSeconds: (next.at - doneAt) / 1000 - HOLD_SECONDS,
  };
}

/** A file of YAML with about so many bytes. */
function settingsOf(bytes: number): string {
  const lineOf = (_: unknown, at: number): string =>
    `  token${at}: ${randomBytes(LINE_BYTES).toString("hex")}`.slice(0, LINE_BYTES - 1);
  const lines = Array.from({ length: Math.ceil(bytes / LINE_BYTES) }, lineOf);
  return ["version: 1", "tokens:", ...lines, ""].join("\n");
}

async function awaitReports({ ctlFlags }: Store, count: number): Promise<void> {
  const args = [...ctlFlags, ...LIMITS, "rollout", KEY, `--min=${count}`, "--wait=5m"];
  const { code, stderr } = await run(ctlProgram("quord"), args, { timeoutMs: HUNG_MS });
  assert.equal(code, 0, `rollout: exit code ${code}\n${stderr}`);
}

async function deploy({ ctlFlags }: Store, file: string): Promise<Line[]> {
  const own = [freshFile("application.yaml", file), `--hold=${HOLD_SECONDS}s`, "--yes", "-w=json"];
  const child = spawn(ctlProgram("quord"), [...ctlFlags, ...LIMITS, "deploy", KEY, ...own], {
    stdio: ["ignore", "pipe", "inherit"],
    timeout: HUNG_MS,
  });
  endWithUs(child);
  const lines: Line[] = [];
  createInterface({ input: child.stdout }).on("line", (line) => {
    lines.push({ at: Date.now(), ...JSON.parse(line) });
    const { event } = lines.at(-1)!;
    if (["plan", "batch", "committed", "result"].includes(event)) say(`  ${event}`);
  });
  const [code] = await once(child, "close");
  assert.equal(code, 0, `deploy: exit code ${code}\n${JSON.stringify(lines.at(-1))}`);
  return lines;
}
