import { Resolver } from "node:dns/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { DNS_HOST, type Node } from "./deployment.ts";

const LOOK_MS = 50;

/** The ports in the SRV records of a service, in order; the error's code if there are none. */
export function portsInDns({ dnsPort }: Node, service = "api"): Promise<string> {
  const resolver = new Resolver({ timeout: 30_000, tries: 1 });
  resolver.setServers([`${DNS_HOST}:${dnsPort}`]);
  return resolver.resolveSrv(`${service}.service.internal`).then(
    (records) =>
      records
        .map(({ port }) => port)
        .sort()
        .join(" "),
    ({ code }: NodeJS.ErrnoException) => code!,
  );
}

/**
 * Polls the DNS and the rendered file of each agent, and records whenever a healthy instance is
 * missing.
 */
export class Witness {
  /** The ports of the instances that are healthy. */
  readonly healthy: Set<number>;
  readonly gaps = new Set<string>();
  looks = 0;
  /** The name of the current story, for the records. */
  story = "";
  #isWatching = true;
  readonly #ended: Promise<unknown>;

  constructor(nodes: readonly Node[], ports: Iterable<number>) {
    this.healthy = new Set(ports);
    this.#ended = Promise.all(nodes.map((node) => this.#watch(node)));
  }

  async stop(): Promise<void> {
    this.#isWatching = false;
    await this.#ended;
  }

  async #watch(node: Node): Promise<void> {
    while (this.#isWatching) {
      await sleep(LOOK_MS);
      this.#judge("the file", node.rendered);
      if (!node.isUp) continue;
      const { pid } = node.agent;
      const ports = await portsInDns(node);
      if (node.isUp && pid === node.agent.pid) this.#judge("DNS", ports);
    }
  }

  #judge(where: string, text: string): void {
    this.looks++;
    const isWhole = [...this.healthy].every((port) => text.split(" ").includes(`${port}`));
    if (!isWhole) this.gaps.add(`${this.story}: ${where} had only "${text}"`);
  }
}
