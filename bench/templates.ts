/**
 * Measures the time from the sending of a put until the agent's file shows it, or a later value.
 *
 *   npm run bench -- templates [--quick] [--server etcd]
 *
 * The agent has its default settings, and a check and a reload that do nothing.
 * Exits with 1 if a put takes longer than 300 ms.
 */
import { spawn } from "node:child_process";
import { existsSync, readFileSync, watch, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, op } from "../src/client/sdk/index.ts";
import { type Kind, serverProgram } from "../test/lib/binaries.ts";
import { readArguments } from "../test/lib/cluster/command.ts";
import { median, quantile } from "../test/lib/figures.ts";
import { endWithUs, freshDir, startMember } from "../test/lib/processes.ts";
import { until } from "../test/lib/until.ts";
import { table } from "./lib/report.ts";

const GOAL_MS = 300;
const KEYS_PER_TXN = 100;
/** The file has the counter in its first line, and then all keys. */
const TEMPLATE = `{{ keys.counter }}
{% for pair in keys %}{{ pair[0] | yaml }}: {{ pair[1] | yaml }}
{% endfor %}`;

const { isQuick, text } = readArguments(["server"]);
const { endpoint } = await startMember((text("server") ?? "quord") as Kind);
const client = connect({ endpoints: endpoint });

const LOADS = [
  { keys: 100, pauseMs: 310 },
  { keys: 100, pauseMs: 5 },
  { keys: 1_000, pauseMs: 5 },
  { keys: 10_000, pauseMs: 310 },
  { keys: 10_000, pauseMs: 5 },
];

const rows: string[][] = [];
for (const [number, { keys, pauseMs }] of LOADS.entries()) {
  const times = await measure(`load${number}/`, keys, pauseMs);
  const figures = [median(times), quantile(times, 0.99), quantile(times, 1)].map(Math.round);
  rows.push([keys, `${pauseMs} ms`, times.length, ...figures.map((ms) => `${ms} ms`)].map(String));
  if (quantile(times, 1) > GOAL_MS) process.exitCode = 1;
}
console.log(table(["keys in the file", "between puts", "puts", "median", "99 %", "most"], rows));
process.exit();

async function measure(prefix: string, keys: number, pauseMs: number): Promise<number[]> {
  await fill(prefix, keys);
  const folder = freshDir();
  const agent = spawn(serverProgram("quord"), ["agent", "--config", configure(folder, prefix)]);
  endWithUs(agent);
  const file = join(folder, "out");
  await until(() => existsSync(file));
  const [sentAt, times]: [number[], number[]] = [[], []];
  const watcher = watch(folder, (_, name) => {
    if (name !== "out") return;
    const shown = Number.parseInt(readFileSync(file, "utf8"), 10);
    while (times.length < shown) times.push(performance.now() - sentAt[times.length]!);
  });
  for (const end = performance.now() + (isQuick ? 2_000 : 9_000); performance.now() < end; ) {
    await client.put(`${prefix}counter`, `${sentAt.push(performance.now())}`);
    await sleep(pauseMs);
  }
  await until(() => times.length === sentAt.length);
  watcher.close();
  agent.kill();
  return times;
}

async function fill(prefix: string, keys: number): Promise<void> {
  await client.put(`${prefix}counter`, "0");
  for (let at = 0; at < keys; at += KEYS_PER_TXN) {
    const puts = Array.from({ length: KEYS_PER_TXN }, (_, i) =>
      op.put(`${prefix}key${at + i}`, "a value of some thirty letters"),
    );
    await client
      .txn()
      .do(...puts)
      .commit();
  }
}

/** Returns the path of the agent's file. JSON is YAML, too. */
function configure(folder: string, prefix: string): string {
  const commands = { check: ["true", "{file}"], reload: ["true"] };
  const templates = [{ source: "source", target: "out", prefix, ...commands }];
  const path = join(folder, "agent.yaml");
  writeFileSync(join(folder, "source"), TEMPLATE);
  writeFileSync(path, JSON.stringify({ cluster: { endpoints: [endpoint] }, templates }));
  return path;
}
