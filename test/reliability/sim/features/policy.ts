import type { Request } from "../../../lib/history/index.ts";
import { insist, type Load, perform } from "../cluster/client.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { Dialer } from "../cluster/dialer.ts";

/** The clients write eleven keys of this span, so they often meet the limit. */
const SPAN = { key: "k/1", end: "k/2" } as const;
const KEYS_MAX = 4;
const PAUSE_MS = 200;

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
    const rules = { prefix: SPAN.key, maxKeys: KEYS_MAX };
    this.#isSet = (await setPolicy(this.#cluster, this.#load, "few", rules)) !== undefined;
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
    let passes = false;
    await insist(this.#cluster, `${name} takes no writes under a policy`, async () => {
      const { refusal } = await perform(this.#load, this.#dialer, name, next());
      passes = refusal === undefined;
      return refusal === undefined || refusal.message.startsWith("quord: policy");
    });
    return passes;
  }
}

/** Stores a policy. Resolves to its revision, or to undefined if the load is over before that. */
export async function setPolicy(
  cluster: Cluster,
  load: Load,
  name: string,
  rules: object,
): Promise<number | undefined> {
  const dialer = new Dialer("policy", cluster);
  for (let tries = 1; !load.isOver; tries++) {
    await cluster.clock.sleep(PAUSE_MS);
    // Nobody reaches this `maxBytes`, which only makes each value unique.
    const value = JSON.stringify({ version: 1, ...rules, maxBytes: 2 ** 30 + tries });
    const request = { kind: "put", key: `quord-policies/${name}`, value } as const;
    const at = cluster.leader ?? cluster.machines[0]!;
    const { answer } = (await perform(load, dialer, at.name, request)).operation;
    if (answer !== undefined) return answer.revision;
  }
  return undefined;
}
