import type { Prng } from "../../../../src/common/base/index.ts";
import { isStoreShareExceeded } from "../../../../src/wire/policy/index.ts";
import { fail } from "../../../../src/wire/proto/index.ts";
import { insist, type Load, perform } from "../cluster/client.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { Dialer } from "../cluster/dialer.ts";
import type { Machine } from "../cluster/machine.ts";
import type { User, Users } from "../cluster/users.ts";
import { hasFeature } from "./plan.ts";

/** The memory for keys. It is so small that about 20 long keys fill a share of it. */
export const STORE_BYTES = 128 * 1024;
const LONG_KEY_BYTES = 4096;
const PAUSE_MS = 50;

type Writer = "greedy" | "modest";

/**
 * One user adds long keys until its share of the store is full, and goes on trying. The share must
 * never refuse another user, who writes one short key.
 */
export class FullShare {
  readonly #cluster: Cluster;
  readonly #load: Load;
  readonly #users: Users;
  readonly #writers = new Map<Writer, User>();
  #puts = 0;

  constructor(cluster: Cluster, load: Load, users: Users) {
    this.#cluster = cluster;
    this.#load = load;
    this.#users = users;
  }

  async run(random: Prng): Promise<void> {
    const { clock, machines } = this.#cluster;
    await Promise.all([this.#admit("greedy"), this.#admit("modest")]);
    while (!this.#load.isOver) {
      const machine = machines[random.below(machines.length)]!;
      await clock.sleep(PAUSE_MS);
      if ((await this.#put("greedy", machine)) !== "full") continue;
      await this.#put("modest", machine);
      await clock.sleep(10 * PAUSE_MS);
    }
  }

  /** After its restarts, snapshots and compactions, each member must count and refuse rightly. */
  async check(): Promise<void> {
    const cluster = this.#cluster;
    if (this.#writers.size < 2) return;
    for (const machine of cluster.members) {
      const isStopped = async (): Promise<boolean> =>
        (await this.#put("greedy", machine)) === "full";
      const isServed = async (): Promise<boolean> =>
        (await this.#put("modest", machine)) === "done";
      await insist(cluster, `${machine.name} does not stop the greedy user`, isStopped);
      await insist(cluster, `${machine.name} does not serve the modest user`, isServed);
      this.#compareCount(machine);
    }
  }

  /** No long key is written twice or deleted, so each is one record, whatever was compacted. */
  #compareCount({ name, host }: Machine): void {
    if (host?.member === undefined) return;
    const { store, holdings } = host.member.state;
    const user = this.#writers.get("greedy")!.name;
    const { length } = this.#cluster.agreement.watched.messages
      .flatMap(({ changes }) => changes)
      .filter(({ key, revision }) => key.startsWith(user) && revision <= store.currentRevision);
    const { records } = holdings.of(`user ${user}`);
    if (records !== length)
      this.#cluster.violate(`${name} counts ${records} of the ${length} keys of ${user}`);
  }

  async #admit(writer: Writer): Promise<void> {
    for (let number = 1; !this.#writers.has(writer) && !this.#load.isOver; number++) {
      await this.#cluster.clock.sleep(PAUSE_MS);
      // The first active user shows that authentication is on.
      if (this.#users.active.length === 0) continue;
      const user = await this.#users.admit(writer + number);
      if (user !== undefined) this.#writers.set(writer, user);
    }
  }

  async #put(writer: Writer, { name }: Machine): Promise<"done" | "full" | "failed"> {
    const user = this.#writers.get(writer)!;
    const value = `share-${++this.#puts}`;
    const key =
      writer === "modest" ? user.name : `${user.name}/${value}`.padEnd(LONG_KEY_BYTES, "k");
    const dialer = new Dialer(writer, this.#cluster, user.token);
    const { refusal } = await perform(this.#load, dialer, name, { kind: "put", key, value });
    if (refusal === undefined) return "done";
    // A member may have lost the token by a restart.
    if (refusal.message === fail("invalidAuthToken").message)
      this.#writers.set(writer, (await this.#users.logIn(user.name)) ?? user);
    if (!isStoreShareExceeded(refusal.message)) return "failed";
    // While `FullQuota` has taken all space, even a small holder may be refused for that.
    if (hasFeature(this.#cluster.plan, "quota") && refusal.message.includes("share of space"))
      return "failed";
    if (writer === "modest") this.#cluster.violate(`${name} says: ${refusal.message}`);
    return "full";
  }
}
