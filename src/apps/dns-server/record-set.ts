import type { ResourceRecord } from "../../wire/dns/index.ts";

/** The records of one name and type. Each answer begins one record later than the last. */
export class RecordSet {
  readonly #records: readonly ResourceRecord[];
  /** Begins by chance, or every agent would favour the first address after every change. */
  #turn: number;

  /** Of equal records one is kept (RFC 2181 §5). */
  constructor(records: readonly ResourceRecord[]) {
    this.#records = [...new Map(records.map((record) => [record.data, record])).values()];
    this.#turn = Math.floor(Math.random() * this.size);
  }

  get size(): number {
    return this.#records.length;
  }

  *next(countMax: number): Generator<ResourceRecord, void> {
    const { size } = this;
    const first = this.#turn++ % size;
    for (let i = 0; i < Math.min(size, countMax); i++) yield this.#records[(first + i) % size]!;
  }
}

/** What a name that exists holds. It may be nothing. */
export type Node = ReadonlyMap<number, RecordSet>;

export function nodeOf(records: readonly ResourceRecord[]): Node {
  const byType = Map.groupBy(records, ({ type }) => type);
  return new Map([...byType].map(([type, ofType]) => [type, new RecordSet(ofType)]));
}
