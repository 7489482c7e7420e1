import { parseExactJson, type Prng } from "../../../../src/common/base/index.ts";
import type { SchemaPort } from "../../../../src/server/api/index.ts";
import { compile } from "../../../../src/server/schemas/key-schema.ts";
import { ruleOfRefusal } from "../../../../src/wire/policy/index.ts";
import { insist, type Load, perform } from "../cluster/client.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { Dialer } from "../cluster/dialer.ts";
import type { Machine } from "../cluster/machine.ts";
import { setPolicy } from "./policy.ts";

/** A tenth of the clients' values are longer. */
const LENGTH_MAX = 100;
const SCHEMA = { additionalProperties: { type: "string", maxLength: LENGTH_MAX } };
const PAUSE_MS = 200;
const ANSWER_MS_MAX = 20;

/**
 * Makes the real checks without their thread, which would make a run unrepeatable. Like the thread,
 * it answers later, and sometimes for the first entries only.
 */
export function simulatedValidator(random: Prng, sleep: (ms: number) => Promise<void>): SchemaPort {
  const compiled = new Map<string, ReturnType<typeof compile>>();
  return {
    async run({ schema: json, entries }) {
      const schema = compiled.get(json) ?? compile(parseExactJson(json));
      compiled.set(json, schema);
      if (Array.isArray(schema)) return { kind: "broken", problems: schema };
      const first = entries.slice(0, 1 + random.below(4));
      const problems = first.map(({ name, value }) => schema.problemOf(name, value) ?? "");
      await sleep(random.below(ANSWER_MS_MAX));
      return { kind: "checked", problems, skipped: [] };
    },
  };
}

/** A schema for the clients' keys. A member that has applied it refuses exactly the long values. */
export class Schema {
  readonly #cluster: Cluster;
  readonly #load: Load;
  readonly #dialer: Dialer;
  #puts = 0;
  /** The revision of the policy, once a member has acknowledged it. */
  #revision: number | undefined;

  constructor(cluster: Cluster, load: Load) {
    this.#cluster = cluster;
    this.#load = load;
    this.#dialer = new Dialer("schema", cluster);
  }

  async run(random: Prng): Promise<void> {
    const { clock, machines } = this.#cluster;
    const rules = { prefix: "k/", schema: SCHEMA };
    this.#revision = await setPolicy(this.#cluster, this.#load, "short", rules);
    while (!this.#load.isOver) {
      await this.#put(machines[random.below(machines.length)]!, LENGTH_MAX + random.below(2));
      await clock.sleep(PAUSE_MS);
    }
  }

  /** After the faults, each member must decide on both kinds of value. */
  async check(): Promise<void> {
    if (this.#revision === undefined) return;
    for (const machine of this.#cluster.members) {
      const failure = `${machine.name} takes no writes under a schema`;
      for (const length of [LENGTH_MAX, LENGTH_MAX + 1])
        await insist(this.#cluster, failure, () => this.#put(machine, length));
    }
  }

  /** Resolves to whether the put was carried out, or the schema has refused it. */
  async #put({ name, host }: Machine, length: number): Promise<boolean> {
    if ((host?.member?.state.store.currentRevision ?? 0) < this.#revision!) return false;
    const value = `schema-${++this.#puts}`.padEnd(length, "v");
    const request = { kind: "put", key: "k/schema", value } as const;
    const { refusal } = await perform(this.#load, this.#dialer, name, request);
    const passes = refusal === undefined;
    if (!passes && ruleOfRefusal(refusal.message)?.rule !== "schema") return false;
    if (passes !== length <= LENGTH_MAX)
      this.#cluster.violate(`${name} ${passes ? "takes" : "refuses"} a value of ${length} bytes`);
    return true;
  }
}
