/**
 * The network of the pods: a bridge, a namespace for each pod, and a DNS server that lags. It must
 * be made inside the namespaces of `runWithin`, where no route leads anywhere else.
 */
import type { Prng } from "../../../../src/common/base/index.ts";
import { serveDns } from "../../../lib/dns.ts";
import { must } from "../../../lib/machine.ts";
import { run } from "../../../lib/processes.ts";

/** The address of this process, which is the kubelet, the DNS server and the client. */
export const NODE_ADDRESS = "192.0.2.1";
const POD_RANGE = "192.0.2.128/25";
/** There are few addresses, so that a stale name often leads to another pod. */
const POD_ADDRESSES = Array.from({ length: 8 }, (_, i) => `192.0.2.${130 + i}`);
/** The longest time after which DNS shows that a pod has come or gone. */
const DNS_LAG_MS_MAX = 1_500;

/** A pod's place in the network. */
export interface Sandbox {
  readonly address: string;
  /** The path of its network namespace. */
  readonly namespace: string;
  /** From now on, no packet of the pod reaches another pod, not even the end of a connection. */
  silence(): Promise<void>;
  remove(): Promise<void>;
}

export class PodNetwork {
  readonly #prng: Prng;
  readonly #zone: Record<string, string[]> = {};
  /** For each host, the number of the newest change that DNS shows. */
  readonly #shown = new Map<string, number>();
  readonly #used = new Set<string>();
  #asked: readonly string[] = [];
  #changes = 0;
  #sandboxes = 0;

  private constructor(prng: Prng) {
    this.#prng = prng;
  }

  static async make(prng: Prng): Promise<PodNetwork> {
    // ip keeps the names of namespaces in /run.
    must("mount -t tmpfs tmpfs /run");
    must(`ip link add pods address ${macOf(NODE_ADDRESS)} up type bridge`);
    must(`ip address add ${NODE_ADDRESS}/24 dev pods`);
    must("ip link set lo up");
    const network = new PodNetwork(prng);
    network.#asked = (await serveDns(network.#zone, NODE_ADDRESS)).asked;
    return network;
  }

  /** How often the pods have asked DNS for the address of a host. */
  lookUpsOf(host: string): number {
    return this.#asked.filter((question) => question === `A ${host}`).length;
  }

  /** Makes a sandbox with the given address, which must be free, or else with any free one. */
  async add(host: string, address: string = this.#freeAddress()): Promise<Sandbox> {
    this.#used.add(address);
    const name = `pod${this.#sandboxes++}`;
    await ip(`netns add ${name}`);
    const inside = `name eth0 address ${macOf(address)} netns ${name}`;
    await ip(`link add ${name} master pods up type veth peer ${inside}`);
    await ip(`-n ${name} address add ${address}/24 dev eth0`);
    await ip(`-n ${name} link set eth0 up`);
    await ip(`-n ${name} link set lo up`);
    this.#publish(host, address);
    return {
      address,
      namespace: `/run/netns/${name}`,
      silence: () => ip(`-n ${name} route add blackhole ${POD_RANGE}`),
      remove: async () => {
        await ip(`link delete ${name}`);
        await ip(`netns delete ${name}`);
        this.#used.delete(address);
        this.#publish(host, undefined);
      },
    };
  }

  #freeAddress(): string {
    const free = POD_ADDRESSES.filter((address) => !this.#used.has(address));
    return free[this.#prng.below(free.length)]!;
  }

  /** Until the change shows, DNS gives the host's earlier address, or says that there is none. */
  #publish(host: string, address: string | undefined): void {
    const change = ++this.#changes;
    setTimeout(() => {
      if (change < (this.#shown.get(host) ?? 0)) return;
      this.#shown.set(host, change);
      if (address === undefined) delete this.#zone[`A ${host}`];
      else this.#zone[`A ${host}`] = [address];
    }, this.#prng.below(DNS_LAG_MS_MAX));
  }
}

/** An address keeps its MAC address from pod to pod, so no ARP cache is ever out of date. */
function macOf(address: string): string {
  return `02:00:00:00:00:${Number(address.split(".")[3]).toString(16).padStart(2, "0")}`;
}

async function ip(words: string): Promise<void> {
  const { code, stderr } = await run("ip", words.split(" "));
  if (code !== 0) throw new Error(`ip ${words}: ${stderr}`);
}
