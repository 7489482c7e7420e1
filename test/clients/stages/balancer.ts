/** A real nginx that spreads requests over the machines, and a client that keeps sending them. */
import { dirname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Daemon, freshFile } from "../../lib/daemon.ts";
import { freePort } from "../../lib/processes.ts";
import { nginxCommand, nginxFile, type Place } from "./programs.ts";

const PAUSE_MS = 25;

/** What the client has seen. */
export interface Traffic {
  answered: number;
  /** The requests that met a stopped program, and were passed on to another machine. */
  retried: number;
  failed: number;
  /** The machines that have answered with each greeting. */
  readonly servers: Map<string, Set<string>>;
}

const noTraffic = (): Traffic => ({ answered: 0, retried: 0, failed: 0, servers: new Map() });

export class Balancer {
  /** Since the start, or the last `reset`. */
  traffic: Traffic = noTraffic();
  readonly #names: ReadonlyMap<string, string>;
  #daemon: Daemon | undefined;
  #client: Promise<void> | undefined;

  constructor(machines: readonly Place[]) {
    this.#names = new Map(machines.map(({ name, port }) => [`127.0.0.1:${port}`, name]));
  }

  /** A request fails if it meets more than `downMax` stopped programs. */
  async start(downMax: number): Promise<void> {
    const address = `127.0.0.1:${await freePort()}`;
    const servers = [...this.#names.keys()].map((server) => `server ${server} max_fails=0;`);
    const http = `upstream machines { ${servers.join(" ")} }
server {
  listen ${address};
  add_header X-Tried $upstream_addr always;
  location / { proxy_pass http://machines; proxy_next_upstream_tries ${downMax + 1}; }
}`;
    const file = freshFile("nginx.conf", nginxFile(http));
    const [program, ...args] = nginxCommand(dirname(file), file);
    this.#daemon = new Daemon(program!, args);
    await this.#daemon.until(() => fetch(`http://${address}/`).catch(() => {}));
    this.#client = this.#keepAsking(`http://${address}/`);
  }

  reset(): void {
    this.traffic = noTraffic();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const daemon = this.#daemon;
    this.#daemon = undefined;
    await this.#client;
    await daemon?.stop("SIGKILL");
  }

  async #keepAsking(url: string): Promise<void> {
    for (; this.#daemon !== undefined; await sleep(PAUSE_MS)) {
      const { traffic } = this;
      await this.#ask(url, traffic).catch(() => traffic.failed++);
    }
  }

  async #ask(url: string, traffic: Traffic): Promise<void> {
    const response = await fetch(url);
    // The balancer's own pages of errors are not JSON.
    const { greeting } = (await response.json()) as { greeting: string };
    const tried = response.headers.get("X-Tried")!.split(", ");
    const servers = traffic.servers.get(greeting) ?? new Set();
    traffic.servers.set(greeting, servers.add(this.#names.get(tried.at(-1)!)!));
    traffic.answered++;
    if (tried.length > 1) traffic.retried++;
  }
}
