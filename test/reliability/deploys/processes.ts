/**
 * Members, agents and quordctl as real processes. Odd seeds run on etcd. A step is a line that a
 * process prints.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { AgentProcess } from "../../lib/agent.ts";
import { ctlProgram } from "../../lib/binaries.ts";
import { Fixture, PATIENT } from "../../lib/clients/fixture.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { endWithUs, freshDir } from "../../lib/processes.ts";
import { filesOf, FOLDER, KEY, Machine, type MachineOptions } from "./machine.ts";
import type { Agent, Command, Line, OnStep, Order, Scope, World, WorldKind } from "./world.ts";
import { HEALTH, PACE, TTL_SECONDS } from "./world.ts";

export const PROCESSES: WorldKind = {
  steps: { "command: at a line": 8, "agent: at a line": 5 },
  hasBackups: false,
  hasParts: false,
  isMixed: true,
  open,
};

async function open(members: number, seed: number): Promise<World> {
  const programs = Array.from({ length: members }, () => (seed % 2 === 1 ? "etcd" : "quord"));
  const cluster = await Cluster.start({ programs });
  const endpoints = cluster.nodes.map(({ endpoint }) => endpoint);
  const fixture = new Fixture({ endpoints });
  return {
    fixture,
    addAgent: (options, onStep) => agentOf(options, endpoints, onStep),
    startCommand: (order, onLine, onStep) => startCommand(order, endpoints, onLine, onStep),
    async killLeader() {
      const leader = await cluster.leader();
      await leader.kill();
      return () => (leader.start(leader.program), leader.serving());
    },
    [Symbol.asyncDispose]: () => fixture.close().then(() => cluster.stop()),
  };
}

function agentOf(options: MachineOptions, endpoints: readonly string[], onStep: OnStep): Agent {
  const agent = new AgentProcess("");
  const machine = new Machine(options, agent.dir);
  const [interval, within] = [`${HEALTH.intervalMs}ms`, `${HEALTH.withinMs}ms`];
  const healthy = {
    command: machine.probe,
    interval,
    within,
    timeout: "1m",
    passes: HEALTH.passes,
    failures: HEALTH.failures,
  };
  const [first, ...others] = machine.entries;
  agent.write({
    machine: machine.name,
    cluster: { endpoints, "lease-ttl": `${TTL_SECONDS}s` },
    templates: [{ ...first, ...(machine.takesStages && { healthy }) }, ...others],
  });
  let following: NodeJS.Timeout | undefined;
  return {
    machine,
    async start() {
      let seen = (await agent.start()).log.length;
      following = setInterval(() => {
        if (agent.log.length > seen) void onStep("agent: at a line");
        seen = agent.log.length;
      }, 5);
    },
    stop: (signal) => (clearInterval(following), agent.stop(signal)),
    pause: () => void process.kill(agent.pid, "SIGSTOP"),
    resume: () => void process.kill(agent.pid, "SIGCONT"),
  };
}

function startCommand(
  order: Order & Scope,
  endpoints: readonly string[],
  onLine: (line: Line) => void,
  onStep: OnStep,
): Command {
  const flags = [`--endpoints=${endpoints}`, ...PATIENT, "--write-out=json", "--yes"];
  const child = spawn(ctlProgram("quord"), [
    "deploy",
    order.isFolder ? FOLDER : KEY,
    ...argumentsOf(order),
    ...flags,
  ]);
  endWithUs(child);
  child.stdin.on("error", () => {}).end(order.kind === "deploy" ? order.file : "");
  createInterface({ input: child.stdout }).on("line", (text) => {
    onLine(JSON.parse(text));
    void onStep("command: at a line");
  });
  createInterface({ input: child.stderr }).on("line", (reason) => {
    if (reason.startsWith("Error")) onLine({ event: "error", reason });
  });
  return {
    status: once(child, "close").then(([code]) => code ?? undefined),
    kill: () => void child.kill("SIGKILL"),
  };
}

function argumentsOf(order: Order & Scope): string[] {
  if (order.kind === "abort") return ["--abort", `--force=${order.isForced === true}`];
  if (order.kind === "continue") return ["--continue"];
  const { file, batch, skip, machines = [] } = order;
  const pace = [`--batch=${batch}`, `--hold=${PACE.holdMs}ms`, `--wait=${PACE.waitMs}ms`];
  const lists = Object.entries({ skip, machines }).filter(([, names]) => names.length > 0);
  const flags = [`--note=${file}`, ...pace, ...lists.map(([flag, names]) => `--${flag}=${names}`)];
  if (!order.isFolder) return ["-", ...flags];
  const dir = freshDir();
  for (const [name, text] of filesOf(file, order)) writeFileSync(join(dir, name!), text!);
  return [dir, "--prune", ...flags];
}
