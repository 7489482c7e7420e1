import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { Compare_CompareTarget, KV, type KeyValue } from "../../lib/api.ts";
import type { Client } from "../../lib/grpc.ts";
import { eventually } from "../../lib/until.ts";

const WRITERS = 3;
const KEYS_PER_WRITER = 7;
/** Values within a sector, across sectors, and across pages. */
const VALUE_BYTES: readonly number[] = [20, 400, 5_000, 150, 20_000];

interface Put {
  readonly key: string;
  readonly value: Uint8Array;
  readonly revision: number;
}

/** Makes all puts of a scenario, and so knows the keys and values at each revision. */
export class History {
  /** The puts of each key are in the order of their revisions. */
  readonly #puts: Put[] = [];
  readonly #onPut: (revision: number) => void;
  readonly #keysPerWriter: number;
  #begun = 0;

  constructor(onPut: (revision: number) => void = () => {}, keysPerWriter = KEYS_PER_WRITER) {
    this.#keysPerWriter = keysPerWriter;
    this.#onPut = onPut;
  }

  /** The highest acknowledged revision; 0 before the first put. */
  get revision(): number {
    return Math.max(0, ...this.#puts.map(({ revision }) => revision));
  }

  /** Has each of three concurrent writers make `rounds` puts. */
  async write(client: Client, rounds: number): Promise<void> {
    const writers = Array.from({ length: WRITERS }, async (_, writer) => {
      for (let round = 0; round < rounds; round++) await this.#put(client, writer);
    });
    await Promise.all(writers);
  }

  /** The compare makes it safe to repeat a put that has timed out on a busy machine. */
  async #put(client: Client, writer: number): Promise<void> {
    const number = this.#begun++;
    const name = `${writer}/${number % this.#keysPerWriter}`;
    const key = Buffer.from(name);
    const value = Buffer.alloc(VALUE_BYTES[number % VALUE_BYTES.length]!, `${number} `);
    const version = BigInt(this.#puts.filter((put) => put.key === name).length);
    const target = Compare_CompareTarget.VERSION;
    const { header, responses } = await eventually(() =>
      client.call(KV.method.txn, {
        compare: [{ key, target, targetUnion: { case: "version", value: version } }],
        success: [{ request: { case: "requestPut", value: { key, value } } }],
        failure: [{ request: { case: "requestRange", value: { key } } }],
      }),
    );
    const { response } = responses[0]!;
    const earlier = response.case === "responseRange" ? response.value.kvs[0]! : undefined;
    this.#puts.push({
      key: name,
      value,
      revision: Number(earlier?.modRevision ?? header!.revision),
    });
    this.#onPut(this.revision);
  }

  /** Throws unless `kvs` are exactly the pairs of one revision, which is at least `revisionMin`. */
  check(kvs: readonly KeyValue[], revisionMin: number): void {
    const found = kvs.map(({ key, value, modRevision }) => ({
      key: Buffer.from(key).toString(),
      value,
      revision: Number(modRevision),
    }));
    const newest = Math.max(0, ...found.map(({ revision }) => revision));
    assertKept({ found: newest, acknowledged: revisionMin });
    const expected = this.#puts.filter(({ revision }) => revision <= newest);
    assert.deepEqual(stateAfter(found), stateAfter(expected));
  }
}

export function assertKept({
  found,
  acknowledged,
}: Record<"found" | "acknowledged", number>): void {
  assert.ok(found >= acknowledged, `revision ${acknowledged} is lost: the data ends at ${found}`);
}

function stateAfter(puts: readonly Put[]): Map<string, string> {
  const digest = (value: Uint8Array): string => createHash("sha256").update(value).digest("hex");
  return new Map(puts.map(({ key, value, revision }) => [key, `${revision} ${digest(value)}`]));
}
