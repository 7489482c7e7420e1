/** The member, as root sees it: each write, the keys of the folder, and the leases of machines. */
import { hash } from "node:crypto";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import type { SecureCluster } from "../../clients/applications/secure-cluster.ts";
import { KV, Lease, Watch } from "../../lib/api.ts";
import { type Client, type Duplex, pathOf } from "../../lib/grpc.ts";
import { until } from "../../lib/until.ts";
import { SECRET } from "./project.ts";

export const PREFIX = "shop/";

const { watch: WATCH } = Watch.method;
const ALL_KEYS = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };

/** `prefix` ends in a slash. */
function rangeOf(prefix: string): { key: Buffer; rangeEnd: Buffer } {
  return { key: Buffer.from(prefix), rangeEnd: Buffer.from(`${prefix.slice(0, -1)}0`) };
}

export class Store {
  /** Gets the keys of each transaction that changes more than reports. */
  onWrite: (keys: readonly string[]) => void = () => {};
  readonly #root: Client;
  readonly #watch: Duplex;
  /** The keys that have ever had the content of an ignored file. */
  readonly #leaks = new Set<string>();
  #seenRevision = 0n;

  constructor(cluster: SecureCluster) {
    this.#root = cluster.members[0]!.root;
    this.#watch = this.#root.duplex(pathOf(WATCH), (bytes) => this.#receive(bytes));
    const value = { ...ALL_KEYS, startRevision: 1n };
    const request = create(WATCH.input, { requestUnion: { case: "createRequest", value } });
    this.#watch.send(toBinary(WATCH.input, request));
  }

  /** The keys that have had the content of an ignored file at any revision until now. */
  async leaks(): Promise<string[]> {
    const { header } = await this.#root.call(KV.method.put, { key: Buffer.from("unrelated") });
    await until(() => this.#seenRevision >= header!.revision);
    return [...this.#leaks];
  }

  /** The keys of the folder, each with a digest of its value. */
  async contents(): Promise<string[]> {
    const { kvs } = await this.#root.call(KV.method.range, rangeOf(PREFIX));
    return kvs.map(({ key, value }) => `${Buffer.from(key)} ${hash("sha256", value)}`);
  }

  /** The leases on which a machine has a report. */
  async leasesOf(machine: string): Promise<bigint[]> {
    const { kvs } = await this.#root.call(KV.method.range, rangeOf(`rollout-reports/${machine}/`));
    return kvs.map(({ lease }) => lease);
  }

  /** The leases of agents last an hour, so that no slow run loses one. This stands for the hour. */
  async expire(leases: readonly bigint[]): Promise<void> {
    for (const ID of leases) await this.#root.call(Lease.method.leaseRevoke, { ID });
  }

  [Symbol.dispose](): void {
    this.#watch.cancel();
  }

  #receive(bytes: Uint8Array): void {
    const pairs = fromBinary(WATCH.output, bytes).events.map(({ kv }) => kv!);
    for (const [revision, written] of Map.groupBy(pairs, ({ modRevision }) => modRevision)) {
      for (const { key, value } of written) {
        if (Buffer.from(value).includes(SECRET)) this.#leaks.add(String(Buffer.from(key)));
      }
      this.#seenRevision = revision;
      const keys = written.map(({ key }) => String(Buffer.from(key)));
      if (!keys.every((key) => key.startsWith("rollout-reports/"))) this.onWrite(keys);
    }
  }
}
