import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { createInterface } from "node:readline";
import { json } from "node:stream/consumers";
import { eventually } from "../../lib/until.ts";
import type { Send } from "./certificates.ts";
import { call, type Member } from "./cluster.ts";

const PATH = "/api/v1/namespaces/kube-public/configmaps";
const STORED = {
  key: btoa("/registry/configmaps/kube-public/"),
  range_end: btoa("/registry/configmaps/kube-public0"),
};
const WRITERS = 8;
/** Each object nearly fills a leaf. Sparse leaves would be repacked, which removes flaws, too. */
const TEXT_BYTES = 3300;

interface ConfigMap {
  readonly metadata: { readonly name: string; readonly resourceVersion: string };
}

interface Stored {
  readonly revision: string;
  readonly text: string;
}

/**
 * Long-lived ConfigMaps. Random ones change, so that a compaction deletes
 * from pages all over the database file. Every write must succeed, so the state is known exactly.
 */
export class ConfigMaps {
  readonly #send: Send;
  readonly #names: readonly string[];
  readonly #expected = new Map<string, Stored>();
  readonly #expectedEvents: string[] = [];
  /** The events of one watch, which is never opened again. */
  readonly #events: { readonly type: string; readonly object: ConfigMap }[] = [];

  /** `send` calls kube-apiserver. */
  constructor(send: Send, count: number) {
    this.#send = send;
    this.#names = Array.from({ length: count }, (_, i) => `object-${i}`);
  }

  get eventCount(): number {
    return this.#events.length;
  }

  async watch(): Promise<void> {
    createInterface(await this.#send("GET", `${PATH}?watch=true&timeoutSeconds=86400`))
      .on("line", (line) => this.#events.push(JSON.parse(line)))
      // A broken watch shows as missing events.
      .on("error", () => {});
  }

  /** Creates, updates or deletes about this share of the objects. Resolves to the last revision. */
  async change(share: number): Promise<string> {
    const names = this.#names.filter(() => Math.random() < share);
    const write = async (): Promise<void> => {
      while (names.length > 0) await this.#changeOne(names.pop()!);
    };
    await Promise.all(Array.from({ length: WRITERS }, write));
    await eventually(() => assert.equal(this.#events.length, this.#expectedEvents.length));
    return this.#events.at(-1)!.object.metadata.resourceVersion;
  }

  /** Each member has exactly the expected objects, and the watch has each event once, in order. */
  async assertNothingLost(members: readonly Member[]): Promise<void> {
    for (const member of members) {
      type Range = { kvs: Record<"key" | "value" | "mod_revision", string>[] };
      const { kvs } = await eventually(() => call<Range>(member, "kv/range", STORED));
      assert.equal(kvs.length, this.#expected.size, `the objects of ${member.name}`);
      for (const { key, value, mod_revision } of kvs) {
        const expected = this.#expected.get(atob(key).split("/").at(-1)!);
        const isRight = expected?.revision === mod_revision && atob(value).includes(expected.text);
        assert.ok(isRight, `${member.name} has a wrong ${atob(key)}`);
      }
    }
    const watched = this.#events.map(({ type, object: { metadata } }) =>
      type === "DELETED"
        ? `${type} ${metadata.name}`
        : `${type} ${metadata.name} ${metadata.resourceVersion}`,
    );
    assert.deepEqual(watched.toSorted(), this.#expectedEvents.toSorted());
    const revisions = this.#events.map(({ object }) => Number(object.metadata.resourceVersion));
    const isInOrder = revisions.every((revision, i) => i === 0 || revision > revisions[i - 1]!);
    assert.ok(isInOrder, "the watch has events out of order");
  }

  async #changeOne(name: string): Promise<void> {
    const old = this.#expected.get(name);
    if (old !== undefined && randomInt(3) === 0) {
      await json(await this.#send("DELETE", `${PATH}/${name}`));
      this.#expected.delete(name);
      this.#expectedEvents.push(`DELETED ${name}`);
      return;
    }
    const text = `${name} after ${old?.revision}`.padEnd(TEXT_BYTES, ".");
    const object = { metadata: { name, resourceVersion: old?.revision }, data: { text } };
    const [method, path, type] =
      old === undefined ? ["POST", PATH, "ADDED"] : ["PUT", `${PATH}/${name}`, "MODIFIED"];
    const { metadata } = (await json(await this.#send(method, path, object))) as ConfigMap;
    this.#expected.set(name, { revision: metadata.resourceVersion, text });
    this.#expectedEvents.push(`${type} ${name} ${metadata.resourceVersion}`);
  }
}
