import type { Request } from "../../../lib/history/index.ts";
import { type Load, perform } from "../cluster/client.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { Dialer } from "../cluster/dialer.ts";

/** The clients write eleven keys of this span, so they often meet the limit. */
const SPAN = { key: "k/1", end: "k/2" } as const;
const KEYS_MAX = 4;
const PAUSE_MS = 200;
const TRIES_MAX = 100;

/** A limit on some of the clients' keys. `checkHistory` finds a refused write that takes effect. */
export class Policy {
  readonly #cluster: Cluster;
  readonly #load: Load;
  readonly #dialer: Dialer;
  /** Each put of a history needs a value of its own. */
  #puts = 0;
  #isSet = false;

  constructor(cluster: Cluster, load: Load) {
    this.#cluster = cluster;
    this.#load = load;
    this.#dialer = new Dialer("policy", cluster);
  }

  async set(): Promise<void> {
    const { clock, machines } = this.#cluster;
    while (!this.#isSet && !this.#load.isOver) {
      await clock.sleep(PAUSE_MS);
      const limits = { maxKeys: KEYS_MAX, maxBytes: 2 ** 30 + ++this.#puts };
      const value = JSON.stringify({ version: 1, prefix: SPAN.key, ...limits });
      const request = { kind: "put", key: "quord-policies/few", value } as const;
      const { name } = this.#cluster.leader ?? machines[0]!;
      this.#isSet = (await perform(this.#load, this.#dialer, name, request)).refusal === undefined;
    }
  }

  /** After its restarts, snapshots and compactions, each member must still count exactly. */
  async check(): Promise<void> {
    if (!this.#isSet) return;
    for (const { name } of this.#cluster.members) {
      await this.#passes(name, () => ({ kind: "delete", ...SPAN }));
      for (let count = 1; count <= KEYS_MAX + 1; count++) {
        const key = SPAN.key + count;
        const put = (): Request => ({ kind: "put", key, value: `policy-${++this.#puts}` });
        const passes = await this.#passes(name, put);
        if (passes === count <= KEYS_MAX) continue;
        this.#cluster.violate(
          `${name} ${passes ? "takes" : "refuses"} key ${count} of ${KEYS_MAX}`,
        );
      }
    }
  }

  /** Repeats a request until it is carried out, or the policy refuses it. */
  async #passes(name: string, next: () => Request): Promise<boolean> {
    for (let tries = 0; tries < TRIES_MAX; tries++) {
      const { refusal } = await perform(this.#load, this.#dialer, name, next());
      if (refusal === undefined) return true;
      if (refusal.message.startsWith("quord: policy")) return false;
      await this.#cluster.clock.sleep(PAUSE_MS);
    }
    this.#cluster.violate(`${name} takes no writes under a policy`);
    return false;
  }
}
