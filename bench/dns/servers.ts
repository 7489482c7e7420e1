/** The name servers of the benchmark, each with the same services. They take fixed ports. */
import { Resolver } from "node:dns/promises";
import { type Client, op } from "../../src/client/sdk/index.ts";
import { AgentProcess } from "../../test/lib/agent.ts";
import { skip } from "../../test/lib/cluster/command.ts";
import { condaProgram } from "../../test/lib/conda.ts";
import { Daemon, freshFile } from "../../test/lib/daemon.ts";
import { freshDir, type Member } from "../../test/lib/processes.ts";
import { until } from "../../test/lib/until.ts";

/** These are the newest builds that conda-forge has. */
export const VERSIONS = { consul: "1.7.3", coredns: "1.8.4" } as const;
export const SERVICES = Array.from({ length: 1_000 }, (_, i) => `service-${i}`);
export const INSTANCES = 10;
export const DOMAIN = "service.internal";
const PORT = 8080;

export interface NameServer {
  readonly name: string;
  readonly port: number;
  readonly pid: number;
  /** The pid of the store that the name server reads, if that is a separate process. */
  readonly storePid: number | undefined;
  stop(): Promise<unknown>;
}

/** Returns the path of a rival. Without it the command prints "skipped" and ends. */
export function install(program: keyof typeof VERSIONS): string {
  const spec = `${program}=${VERSIONS[program]}`;
  const path = condaProgram({ spec, folder: `${program}-${VERSIONS[program]}`, program });
  return path ?? skip(`needs micromamba, for ${spec}`);
}

/** Nothing connects to these addresses. */
function hostsOf(service: number): string[] {
  return Array.from(
    { length: INSTANCES },
    (_, i) => `10.${service >> 8}.${service & 255}.${i + 1}`,
  );
}

/** Stores the records of the agent and of CoreDNS. */
export async function fillStore(client: Client): Promise<void> {
  for (const [i, service] of SERVICES.entries()) {
    const puts = hostsOf(i).flatMap((host, n) => [
      op.put(`services/${service}/${host}:${PORT}`, JSON.stringify({ Addr: `${host}:${PORT}` })),
      op.put(`/skydns/internal/service/${service}/i${n}`, JSON.stringify({ host, port: PORT })),
    ]);
    await client
      .txn()
      .do(...puts)
      .commit();
  }
}

export async function startAgent(store: Member, port: number): Promise<NameServer> {
  const agent = await new AgentProcess({
    cluster: { endpoints: store.endpoint },
    "state-dir": freshDir(),
    dns: { listen: `127.0.0.1:${port}` },
  }).start();
  await until(() => isComplete(port));
  return {
    name: "quord agent",
    port,
    pid: agent.pid,
    storePid: store.pid,
    stop: () => agent.stop(),
  };
}

export interface Rival {
  readonly program: string;
  readonly name: string;
  /** Consul also uses the next three ports. */
  readonly port: number;
  readonly hasCache: boolean;
}

export async function startCoreDns(rival: Rival, store: Member): Promise<NameServer> {
  const { program, name, port, hasCache } = rival;
  const file = freshFile(
    "Corefile",
    `${DOMAIN}:${port} {
  bind 127.0.0.1
  etcd {
    endpoint http://${store.endpoint}
  }
  ${hasCache ? "cache 300" : ""}
}`,
  );
  const coreDns = await new Daemon(program, ["-conf", file]).until(() => isComplete(port));
  return { name, port, pid: coreDns.pid, storePid: store.pid, stop: () => coreDns.stop() };
}

/** One server that keeps its state in memory and is asked directly: Consul's shortest path. */
export async function startConsul({ program, name, port, hasCache }: Rival): Promise<NameServer> {
  const settings = {
    domain: "internal",
    log_level: "error",
    disable_update_check: true,
    connect: { enabled: false },
    dns_config: { use_cache: hasCache, enable_truncate: true },
    ports: {
      dns: port,
      http: port + 1,
      server: port + 2,
      serf_lan: port + 3,
      serf_wan: -1,
      grpc: -1,
    },
  };
  const file = freshFile("consul.json", JSON.stringify(settings));
  const consul = new Daemon(program, ["agent", "-dev", "-config-file", file]);
  const commit = async (operations: readonly object[]): Promise<boolean> => {
    const request = { method: "PUT", body: JSON.stringify(operations) };
    const response = await fetch(`http://127.0.0.1:${port + 1}/v1/txn`, request);
    await response.arrayBuffer();
    return response.ok;
  };
  const nodes = hostsOf(0).map((Address, n) => ({
    Node: { Verb: "set", Node: { Node: `node-${n}`, Address } },
  }));
  await consul.until(() => commit(nodes).catch(() => false));
  for (const [i, Service] of SERVICES.entries()) {
    const instances = hostsOf(i).map((Address, n) => ({
      Service: {
        Verb: "set",
        Node: `node-${n}`,
        Service: { ID: Service, Service, Address, Port: PORT },
      },
    }));
    if (!(await commit(instances))) throw new Error(`Consul has refused ${Service}`);
  }
  await consul.until(() => isComplete(port));
  return { name, port, pid: consul.pid, storePid: undefined, stop: () => consul.stop("SIGKILL") };
}

/** Whether the last service has all its records. */
async function isComplete(port: number): Promise<boolean> {
  const resolver = new Resolver({ tries: 1 });
  resolver.setServers([`127.0.0.1:${port}`]);
  const name = `${SERVICES.at(-1)}.${DOMAIN}`;
  const asked = [resolver.resolve4(name), resolver.resolveSrv(name)];
  const answers = await Promise.all(asked).catch(() => [[]]);
  return answers.every(({ length }) => length === INSTANCES);
}
