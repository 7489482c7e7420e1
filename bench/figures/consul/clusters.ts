/** Three members of quord, or three servers of Consul, with clients of their native APIs. */
import assert from "node:assert/strict";
import { api, decodeMessage, encodeMessage } from "../../../src/wire/proto/index.ts";
import { Cluster } from "../../../test/lib/cluster/cluster.ts";
import { Daemon, freshFile } from "../../../test/lib/daemon.ts";
import { freshDir } from "../../../test/lib/processes.ts";
import { install } from "../../dns/servers.ts";
import { PUT, putRequest, RANGE } from "../../lib/data.ts";
import { Wire } from "../../lib/wire.ts";
import { HttpConnection } from "./http.ts";

export interface KvCluster {
  readonly pids: readonly number[];
  /** Opens a connection to the leader. */
  connect(): Promise<KvClient>;
  stop(): Promise<unknown>;
}

export interface KvClient {
  /** Resolves when a majority has synced the write to its log. */
  put(key: string, value: string): Promise<unknown>;
  /** Reads linearizably. Rejects if the key is missing. */
  get(key: string): Promise<string>;
  close(): void;
}

export async function startQuordCluster(): Promise<KvCluster> {
  const cluster = await Cluster.start({ programs: ["quord", "quord", "quord"] });
  const { endpoint } = await cluster.leader();
  return {
    pids: cluster.nodes.map(({ pid }) => pid),
    connect: async () => quordClient(await Wire.connect(endpoint)),
    stop: () => cluster.stop(),
  };
}

function quordClient(wire: Wire): KvClient {
  return {
    put: (key, value) => wire.unary(PUT, putRequest(Buffer.from(key), Buffer.from(value))),
    async get(key) {
      const request = encodeMessage(api.RangeRequest, { key: Buffer.from(key) });
      const { kvs } = decodeMessage(api.RangeResponse, await wire.unary(RANGE, request));
      return Buffer.from(kvs[0]!.value).toString();
    },
    close: () => wire.close(),
  };
}

/** These are the HTTP ports of Consul's servers. Each server also takes the next two ports. */
const CONSUL_PORTS = [8500, 8510, 8520] as const;

export async function startConsulCluster(): Promise<KvCluster> {
  const servers = CONSUL_PORTS.map(startConsulServer);
  let port: number | undefined;
  await servers[0]!.until(async () => (port = await consulLeaderPort().catch(() => undefined)));
  return {
    pids: servers.map(({ pid }) => pid),
    connect: async () => consulClient(await HttpConnection.connect(port!)),
    stop: () => Promise.all(servers.map((server) => server.stop("SIGKILL"))),
  };
}

function startConsulServer(port: number): Daemon {
  const settings = {
    server: true,
    node_name: `${port}`,
    data_dir: freshDir(),
    bind_addr: "127.0.0.1",
    bootstrap_expect: CONSUL_PORTS.length,
    retry_join: [`127.0.0.1:${CONSUL_PORTS[0] + 2}`],
    retry_interval: "200ms",
    // This gives Consul the election timeout of quord, which is one second.
    performance: { raft_multiplier: 1 },
    log_level: "error",
    disable_update_check: true,
    ports: { http: port, server: port + 1, serf_lan: port + 2, serf_wan: -1, dns: -1 },
  };
  const file = freshFile("consul.json", JSON.stringify(settings));
  return new Daemon(install("consul"), ["agent", "-config-file", file]);
}

/** Rejects until all servers vote and one of them leads. */
async function consulLeaderPort(): Promise<number> {
  const url = `http://127.0.0.1:${CONSUL_PORTS[0]}/v1/operator/raft/configuration`;
  const { Servers } = (await (await fetch(url)).json()) as {
    Servers: { Address: string; Leader: boolean; Voter: boolean }[];
  };
  assert.equal(Servers.filter(({ Voter }) => Voter).length, CONSUL_PORTS.length);
  return Number(Servers.find(({ Leader }) => Leader)!.Address.split(":")[1]) - 1;
}

function consulClient(http: HttpConnection): KvClient {
  return {
    put: async (key, value) => assert.equal(await http.request(`PUT /v1/kv/${key}`, value), "true"),
    get: (key) => http.request(`GET /v1/kv/${key}?consistent&raw`),
    close: () => http.close(),
  };
}
