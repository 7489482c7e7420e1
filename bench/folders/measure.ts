/** A member, two agents and a Git repository. Each round deploys one changed file. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { SecureCluster } from "../../test/clients/applications/secure-cluster.ts";
import { Repository } from "../../test/clients/stages/shop/repository.ts";
import { agentLogin, User } from "../../test/clients/stages/user.ts";
import { AgentProcess } from "../../test/lib/agent.ts";
import { KV } from "../../test/lib/api.ts";
import { childrenCpuSeconds, cpuSeconds } from "../../test/lib/cpu.ts";
import { median } from "../../test/lib/figures.ts";
import { must } from "../../test/lib/machine.ts";
import { freshDir } from "../../test/lib/processes.ts";
import { assertTree, readCheckout } from "../../test/lib/clients/trees.ts";
import { growthOf } from "../lib/usage.ts";

/** CPU time for one changed file. Each figure includes child processes, such as Git and `check`. */
interface Round {
  readonly commandSeconds: number;
  readonly agentSeconds: number;
  readonly checkingAgentSeconds: number;
  readonly rsyncSeconds: number;
}

export interface Costs extends Round {
  /** Of the busier agent. */
  readonly restPercent: number;
}

interface Options {
  readonly files: number;
  readonly rounds: number;
  readonly restSeconds: number;
}

const PREFIX = "shop/";
const FILES_PER_FOLDER = 100;
/** An agent may still clean up when the command has ended. That work counts for the change. */
const AFTERMATH_MS = 3_000;

const pathOf = (file: number): string => `${Math.floor(file / FILES_PER_FOLDER)}/${file}.yaml`;

/** About 1 kB of YAML. */
function textOf(file: number, version: number): string {
  const lines = Array.from({ length: 40 }, (_, at) => `setting${at}: value ${file}.${version}\n`);
  return lines.join("");
}

const withChildren = (pid: number): number => cpuSeconds(pid) + childrenCpuSeconds(pid);

export async function measure({ files, rounds, restSeconds }: Options): Promise<Costs> {
  await using cluster = await SecureCluster.start(1);
  const user = new User(cluster, "root");
  const repository = new Repository();
  const all = Array.from({ length: files }, (_, file) => [pathOf(file), textOf(file, 0)]);
  repository.commit(Object.fromEntries(all));
  const deploy = (): Promise<unknown> =>
    user.deploy(PREFIX, repository.folder, "--prune", "--hold=0s").endsAs("deployed");
  const copy = freshDir();
  const rsync = (): string => must(`rsync -a --exclude=.git ${repository.folder}/ ${copy}`);
  await putAll(cluster, files);
  rsync();
  await using plain = await startAgent(cluster, "plain", {});
  await using checking = await startAgent(cluster, "checking", { check: ["true", "{folder}"] });
  const agents = [plain, checking];
  await user.run("rollout", PREFIX, `--min=${agents.length}`, "--wait=10m");
  await sleep(AFTERMATH_MS);

  const results: Round[] = [];
  for (let round = 1; round <= rounds; round++) {
    repository.commit({ [pathOf(round % files)]: textOf(round % files, round) });
    const ofAgents = growthOf(agents, withChildren);
    const commandSeconds = await secondsOfChildren(deploy);
    await sleep(AFTERMATH_MS);
    const [agentSeconds, checkingAgentSeconds] = ofAgents() as [number, number];
    const rsyncSeconds = await secondsOfChildren(rsync);
    results.push({ commandSeconds, agentSeconds, checkingAgentSeconds, rsyncSeconds });
  }
  const checkout = readCheckout(repository.folder);
  for (const target of [copy, ...agents.map(({ dir }) => join(dir, "etc"))])
    assertTree(target, checkout);

  const atRest = growthOf(agents, withChildren);
  await sleep(restSeconds * 1_000);
  const medianOf = (name: keyof Round): number => median(results.map((round) => round[name]));
  return {
    commandSeconds: medianOf("commandSeconds"),
    agentSeconds: medianOf("agentSeconds"),
    checkingAgentSeconds: medianOf("checkingAgentSeconds"),
    rsyncSeconds: medianOf("rsyncSeconds"),
    restPercent: (100 * Math.max(...atRest())) / restSeconds,
  };
}

/** Writes the first version of all files, faster than a deployment does. */
async function putAll({ members }: SecureCluster, files: number): Promise<void> {
  for (let first = 0; first < files; first += FILES_PER_FOLDER) {
    const success = Array.from({ length: Math.min(FILES_PER_FOLDER, files - first) }, (_, at) => {
      const key = Buffer.from(PREFIX + pathOf(first + at));
      const value = Buffer.from(textOf(first + at, 0));
      return { request: { case: "requestPut" as const, value: { key, value } } };
    });
    await members[0]!.root.call(KV.method.txn, { success });
  }
}

function startAgent(
  cluster: SecureCluster,
  machine: string,
  settings: object,
): Promise<AgentProcess> {
  return new AgentProcess({
    machine,
    cluster: agentLogin(cluster, "root"),
    "state-dir": "state",
    templates: [{ prefix: PREFIX, target: "etc", stages: true, reload: ["true"], ...settings }],
  }).start();
}

/** The CPU time of the processes that `work` runs to their end. */
async function secondsOfChildren(work: () => unknown): Promise<number> {
  const before = childrenCpuSeconds(process.pid);
  await work();
  return childrenCpuSeconds(process.pid) - before;
}
