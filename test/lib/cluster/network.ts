/** Members in network namespaces of their own, whose links can be cut in either direction. */
import { spawnSync } from "node:child_process";
import type { Namespace } from "./node.ts";

/** No device has this MAC address, so packets that are sent to it are dropped silently. */
const NOBODY = "02:00:00:00:00:01";
const BRIDGE_MAC = "02:00:00:00:00:02";

function ip(...args: string[]): boolean {
  return spawnSync("ip", args, { stdio: "ignore" }).status === 0;
}

function must(...args: string[]): void {
  const { status, stderr, error } = spawnSync("ip", args, { encoding: "utf8" });
  if (status !== 0) throw new Error(`ip ${args.join(" ")}: ${stderr ?? error}`);
}

/** Whether this process may make network namespaces, and the kernel can. */
export function hasNamespaces(): boolean {
  const name = `quord-try-${process.pid}`;
  const isMade = ip("netns", "add", name);
  if (isMade) ip("netns", "del", name);
  return isMade;
}

const SUBNETS = 250;

/**
 * Adds the bridge of the first free subnet from `first` on, and returns the subnet's number. The
 * bridge is named after that number, so the kernel gives each subnet to one process only.
 */
function takeSubnet(first: number): number {
  for (let tried = 0; tried < SUBNETS; tried++) {
    const subnet = (first + tried) % SUBNETS;
    if (ip("link", "add", `qb${subnet}`, "type", "bridge")) return subnet;
  }
  throw new Error(`ip cannot add any of the bridges qb0 to qb${SUBNETS - 1}`);
}

export class Network {
  readonly namespaces: readonly Namespace[];
  readonly bridge: string;
  readonly #id: string;
  readonly #names: readonly string[];
  #isClosed = false;

  private constructor(
    id: string,
    names: readonly string[],
    bridge: string,
    namespaces: readonly Namespace[],
  ) {
    this.#id = id;
    this.#names = names;
    this.bridge = bridge;
    this.namespaces = namespaces;
  }

  static #made = 0;

  /** Makes `count` namespaces on one bridge, on which this process has an address, too. */
  static make(count: number): Network {
    const id = `${process.pid}-${Network.#made++}`;
    const third = takeSubnet(process.pid + Network.#made);
    const bridge = `qb${third}`;
    const names = Array.from({ length: count }, (_, i) => `quord-${id}-${i + 1}`);
    const addresses = names.map((_, i) => `10.213.${third}.${i + 1}`);
    const namespaces = names.map((name, i) => ({
      address: addresses[i]!,
      enter: ["ip", "netns", "exec", name],
    }));
    const network = new Network(id, names, bridge, namespaces);
    process.once("exit", network.close);
    must("addr", "add", `10.213.${third}.254/24`, "dev", bridge);
    // Without an address of its own, a bridge takes that of a port, and changes it with its ports.
    must("link", "set", bridge, "address", BRIDGE_MAC, "up");
    for (const [i, name] of names.entries()) {
      const outside = network.portOf(i);
      must("netns", "add", name);
      must("link", "add", outside, "type", "veth", "peer", "name", "eth0", "netns", name);
      must("link", "set", outside, "master", bridge, "up");
      must("-n", name, "addr", "add", `${addresses[i]}/24`, "dev", "eth0");
      must("-n", name, "link", "set", "eth0", "up");
      must("-n", name, "link", "set", "lo", "up");
    }
    return network;
  }

  /** The device on the bridge that leads to a namespace. */
  portOf(namespace: number): string {
    return `qv${this.#id}-${namespace}`;
  }

  /** Drops all packets from the namespace `from` to the namespace `to`. */
  cut(from: number, to: number): void {
    const { address } = this.namespaces[to]!;
    const name = this.#names[from]!;
    must(
      "-n",
      name,
      "neigh",
      "replace",
      address,
      "lladdr",
      NOBODY,
      "dev",
      "eth0",
      "nud",
      "permanent",
    );
  }

  heal(from: number, to: number): void {
    ip("-n", this.#names[from]!, "neigh", "del", this.namespaces[to]!.address, "dev", "eth0");
  }

  /** Calls `run` for every ordered pair of namespaces of which exactly one is in the group. */
  #across(group: readonly number[], run: (from: number, to: number) => void): void {
    for (const from of this.namespaces.keys()) {
      for (const to of this.namespaces.keys()) {
        if (group.includes(from) !== group.includes(to)) run(from, to);
      }
    }
  }

  isolate(...group: number[]): void {
    this.#across(group, (from, to) => this.cut(from, to));
  }

  healAll(): void {
    for (const from of this.namespaces.keys()) {
      for (const to of this.namespaces.keys()) if (from !== to) this.heal(from, to);
    }
  }

  readonly close = (): void => {
    process.off("exit", this.close);
    // By a second call, the bridge's name may belong to another process.
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const name of this.#names) ip("netns", "del", name);
    ip("link", "del", this.bridge);
  };
}
