/**
 * The network of the pods: a bridge, a namespace for each pod, and a DNS server that lags. It must
 * be made inside the namespaces of `runWithin`, where no route leads anywhere else.
 */
import { connect, createServer } from "node:net";
import { pipeline } from "node:stream";
import type { Prng } from "../../../../src/common/base/index.ts";
import { serveDns } from "../../../lib/dns.ts";
import { must } from "../../../lib/machine.ts";
import { run } from "../../../lib/processes.ts";

/** The address of this process, which is the kubelet, the DNS server and the client. */
export const NODE_ADDRESS = "192.0.2.1";
export const SERVICE_RANGE = "192.0.2.64/26";
const POD_RANGE = "192.0.2.128/25";
const POD_ADDRESSES = Array.from({ length: 100 }, (_, i) => `192.0.2.${130 + i}`);
/** A pod gets one of the first few free addresses, so a stale name often leads to another pod. */
const ADDRESS_CHOICES = 4;
/** The longest time after which DNS shows that a pod has come or gone. */
const DNS_LAG_MS_MAX = 1_500;

export interface Destination {
  readonly host: string;
  readonly port: number;
}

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
  readonly #forwards = new Map<string, () => readonly Destination[]>();
  #hosts: ReadonlyMap<string, string> = new Map();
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
  async add(address: string = this.#freeAddress()): Promise<Sandbox> {
    this.#used.add(address);
    const name = `pod${this.#sandboxes++}`;
    await ip(`netns add ${name}`);
    const inside = `name eth0 address ${macOf(address)} netns ${name}`;
    await ip(`link add ${name} master pods up type veth peer ${inside}`);
    await ip(`-n ${name} address add ${address}/24 dev eth0`);
    await ip(`-n ${name} link set eth0 up`);
    await ip(`-n ${name} link set lo up`);
    return {
      address,
      namespace: `/run/netns/${name}`,
      silence: () => ip(`-n ${name} route add blackhole ${POD_RANGE}`),
      remove: async () => {
        await ip(`link delete ${name}`);
        await ip(`netns delete ${name}`);
        this.#used.delete(address);
      },
    };
  }

  /** Makes these hosts, with their addresses, the only ones in DNS. */
  publish(hosts: ReadonlyMap<string, string>): void {
    for (const host of new Set([...this.#hosts.keys(), ...hosts.keys()]))
      if (hosts.get(host) !== this.#hosts.get(host)) this.#showLater(host, hosts.get(host));
    this.#hosts = hosts;
  }

  /** Passes each connection to `from` on to one of the destinations, or resets it if there is none. */
  forward(from: Destination, destinations: () => readonly Destination[]): void {
    const key = `${from.host}:${from.port}`;
    const isListening = this.#forwards.has(key);
    this.#forwards.set(key, destinations);
    if (isListening) return;
    must(`ip address replace ${from.host}/24 dev pods`);
    const settings = { allowHalfOpen: true, noDelay: true };
    createServer(settings, (near) => {
      const all = this.#forwards.get(key)!();
      if (all.length === 0) return void near.resetAndDestroy();
      const far = connect({ ...settings, ...all[this.#prng.below(all.length)]! });
      pipeline(near, far, near, () => {});
    }).listen(from);
  }

  #freeAddress(): string {
    const free = POD_ADDRESSES.filter((address) => !this.#used.has(address));
    return free[this.#prng.below(ADDRESS_CHOICES)]!;
  }

  /** Until the change shows, DNS gives the host's earlier address, or says that there is none. */
  #showLater(host: string, address: string | undefined): void {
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
