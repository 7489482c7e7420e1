/** A cluster of one, an agent, and the three web servers of `api` that the agent checks. */
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import { connect, op, type Operation } from "../../../../src/client/sdk/index.ts";
import { AgentProcess } from "../../../lib/agent.ts";
import type { Kind } from "../../../lib/binaries.ts";
import { freshDir, type Member, startMember } from "../../../lib/processes.ts";

export const API = ["127.0.1.1:8001", "127.0.1.2:8002", "127.0.1.3:8003"];
/**
 * Too many addresses for a datagram. They are private, to test dnsmasq's filter of private
 * addresses. Nothing connects to them.
 */
export const MANY = Array.from({ length: 100 }, (_, i) => `10.0.0.${i + 1}:80`);

const PORTS = { client: 2379, peer: 2380 };
const ENDPOINT = `127.0.0.1:${PORTS.client}`;

function agentFile(): object {
  const services = API.map((address, i) => ({
    name: "api",
    address,
    tags: [i === 0 ? "blue" : "green"],
    check: { http: "/", interval: "200ms", timeout: "10s" },
  }));
  return {
    cluster: { endpoints: [ENDPOINT] },
    "state-dir": freshDir(),
    dns: { listen: ["127.0.0.1:8600", "[::1]:8600"] },
    services,
  };
}

export class Fixture {
  readonly agent = new AgentProcess(agentFile());
  readonly #kind: Kind;
  readonly #dir = freshDir();
  readonly #backends = new Map<string, Server>();
  #member: Member | undefined;

  constructor(kind: Kind) {
    this.#kind = kind;
  }

  async startCluster(): Promise<void> {
    this.#member = await startMember(this.#kind, { dir: this.#dir, ports: PORTS });
  }

  async killCluster(): Promise<void> {
    await this.#member!.kill();
  }

  /** Opens the web servers, and stores the other services. */
  async fill(): Promise<void> {
    for (const address of API) await this.openBackend(address);
    await this.store("six", ["[2001:db8::7]:443"]);
    await this.store("db", ["db.example.com:5432", "no host:1", "10.0.0.1:65536"]);
    await this.store("many", MANY);
  }

  /** Starts a web server that answers each request with its own address. */
  async openBackend(address: string): Promise<void> {
    const [host, port] = address.split(":");
    const server = createServer((_request, response) => response.end(address));
    this.#backends.set(address, server);
    await once(server.listen(Number(port), host), "listening");
  }

  closeBackend(address: string): void {
    this.#backends.get(address)!.close().closeAllConnections();
  }

  /** Writes records as Go's programs do. */
  store(service: string, addresses: readonly string[]): Promise<void> {
    const put = (Addr: string) => op.put(`services/${service}/${Addr}`, JSON.stringify({ Addr }));
    return commit(addresses.map(put));
  }

  remove(service: string, addresses: readonly string[]): Promise<void> {
    return commit(addresses.map((address) => op.delete(`services/${service}/${address}`)));
  }
}

async function commit(operations: readonly Operation<unknown>[]): Promise<void> {
  await using client = connect({ endpoints: ENDPOINT, timeoutMs: 60_000 });
  await client
    .txn()
    .do(...operations)
    .commit();
}
