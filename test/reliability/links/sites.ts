/** Two machines at one site, and a third behind a link whose rate `tc` limits. */
import { execFileSync } from "node:child_process";
import { delayBetween } from "../../lib/cluster/delay.ts";
import { Network } from "../../lib/cluster/network.ts";
import type { Namespace } from "../../lib/cluster/node.ts";

/** A link, with the same rate in each direction. */
export interface Link {
  readonly mbitPerSecond: number;
  readonly roundTripMs: number;
}

export const bytesPerSecond = ({ mbitPerSecond }: Link): number => (mbitPerSecond * 1e6) / 8;

/** The router drops a packet that would wait longer. */
const QUEUE_MS = 100;
const FAR = 2;

function sh(line: string): string {
  const [program, ...args] = line.split(" ");
  return execFileSync(program!, args, { encoding: "utf8" });
}

export class Sites {
  readonly #network = Network.make(FAR + 1);
  /** The device through which all packets to the distant machine pass. */
  readonly #port = this.#network.portOf(FAR);
  readonly #cleanups: (() => void)[] = [];

  get namespaces(): readonly Namespace[] {
    return this.#network.namespaces;
  }

  get far(): Namespace {
    return this.namespaces[FAR]!;
  }

  /** Puts the distant machine behind the link. Until then, it is as near as the others. */
  async separate({ mbitPerSecond, roundTripMs }: Link): Promise<void> {
    const { bridge } = this.#network;
    process.once("exit", this.close);
    const [farBridge, near, far] = [`${bridge}far`, `${bridge}a`, `${bridge}b`];
    sh(`ip link add ${farBridge} up type bridge`);
    this.#cleanups.push(() => sh(`ip link del ${farBridge}`));
    for (const [tap, master] of Object.entries({ [near]: bridge, [far]: farBridge })) {
      sh(`ip tuntap add ${tap} mode tap`);
      this.#cleanups.push(() => sh(`ip link del ${tap}`));
      sh(`ip link set ${tap} master ${master} up`);
    }
    this.#cleanups.push(await delayBetween({ near, far }, roundTripMs));
    sh(`ip link set ${this.#port} master ${farBridge}`);
    const limit = `root tbf rate ${mbitPerSecond}mbit burst 64k latency ${QUEUE_MS}ms`;
    sh(`tc qdisc add dev ${this.#port} ${limit}`);
    sh(`${this.far.enter.join(" ")} tc qdisc add dev eth0 ${limit}`);
  }

  /** The bytes that the link has carried to the distant machine, with all headers. */
  get sentBytes(): number {
    return Number(/Sent (\d+)/.exec(sh(`tc -s qdisc show dev ${this.#port}`))![1]);
  }

  readonly close = (): void => {
    process.off("exit", this.close);
    for (const cleanup of this.#cleanups.splice(0).toReversed()) cleanup();
    this.#network.close();
  };
}
