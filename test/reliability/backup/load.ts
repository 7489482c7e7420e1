/** Sends writes of all kinds, and records which leases and users the cluster had between them. */
import { setTimeout as sleep } from "node:timers/promises";
import type { DescMessage, DescMethodUnary, MessageInitShape } from "@bufbuild/protobuf";
import type { Prng } from "../../../src/common/base/index.ts";
import { Auth, KV, Lease } from "../../lib/api.ts";
import type { Cluster } from "../../lib/cluster/cluster.ts";
import type { Client } from "../../lib/grpc.ts";

const WRITERS = 4;
/** Leases with a higher id expire at once, so the recorded lists leave them out. */
const LASTING_ID_MAX = 1_000_000n;

/** From revision `first` to `last`, the cluster had these leases and users. */
export interface Window {
  readonly first: number;
  readonly last: number;
  readonly lists: string;
}

export async function listsOf(client: Client): Promise<string> {
  const limit = { deadline: Date.now() + 10_000 };
  // The lists are read from one member, which this read brings up to date.
  await client.call(KV.method.range, { key: Buffer.from("\0") }, limit);
  const { leases } = await client.call(Lease.method.leaseLeases, {}, limit);
  const { users } = await client.call(Auth.method.userList, {}, limit);
  const ids = leases.map(({ ID }) => ID).filter((id) => id <= LASTING_ID_MAX);
  return `leases ${ids.map(String).toSorted()}; users ${users.toSorted()}`;
}

export class Load {
  readonly windows: Window[] = [];
  /** The time at which each put was acknowledged, by its revision. */
  readonly acknowledged = new Map<number, number>();
  readonly #cluster: Cluster;
  readonly #random: Prng;
  readonly #workers: Promise<void>[];
  #isStopped = false;
  #lastId = 0;

  constructor(cluster: Cluster, random: Prng) {
    this.#cluster = cluster;
    this.#random = random;
    const writers = Array.from({ length: WRITERS }, () => this.#repeat(() => this.#write()));
    this.#workers = [...writers, this.#repeat(() => this.#administer())];
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#workers);
  }

  /** Calls fail all the time, since members are killed. */
  async #repeat(step: () => Promise<unknown>): Promise<void> {
    while (!this.#isStopped) await Promise.all([step().catch(() => {}), sleep(10)]);
  }

  async #write(): Promise<unknown> {
    const key = Buffer.from(`key/${this.#random.below(200)}`);
    if (this.#random.oneIn(10)) return this.#call(KV.method.deleteRange, { key });
    if (!this.#random.oneIn(5)) return this.#put(key);
    return this.#call(KV.method.txn, {
      compare: [{ key, targetUnion: { case: "version", value: 0n } }],
      success: [{ request: { case: "requestPut", value: { key } } }],
      failure: [{ request: { case: "requestDeleteRange", value: { key } } }],
    });
  }

  async #administer(): Promise<void> {
    const id = ++this.#lastId;
    const old = 1 + this.#random.below(id);
    for (const [ID, TTL] of [
      [BigInt(id), 86_400n],
      [LASTING_ID_MAX + BigInt(id), 1n],
    ] as const) {
      await this.#call(Lease.method.leaseGrant, { ID, TTL });
      await this.#put(Buffer.from(`leased/${ID}`), ID);
    }
    await this.#call(Auth.method.userAdd, { name: `user${id}`, password: "password" });
    await this.#call(Lease.method.leaseRevoke, { ID: BigInt(old) }).catch(() => {});
    await this.#call(Auth.method.userDelete, { name: `user${old}` }).catch(() => {});
    const lists = await listsOf(this.#client());
    const first = await this.#put(Buffer.from("mark"));
    await sleep(200);
    const last = (await this.#put(Buffer.from("mark"))) - 1;
    // A call that has timed out may have been applied since.
    if (lists === (await listsOf(this.#client()))) this.windows.push({ first, last, lists });
  }

  async #put(key: Uint8Array, lease = 0n): Promise<number> {
    const value = Buffer.from(String(this.#random.next()).repeat(1 + this.#random.below(30)));
    const revision = Number(
      (await this.#call(KV.method.put, { key, value, lease })).header!.revision,
    );
    this.acknowledged.set(revision, Date.now());
    return revision;
  }

  #call<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
  ) {
    return this.#client().call(method, request, { deadline: Date.now() + 3_000 });
  }

  #client(): Client {
    const nodes = this.#cluster.nodes.filter(({ isServing }) => isServing);
    return (nodes[this.#random.below(nodes.length)] ?? this.#cluster.nodes[0]!).client;
  }
}
