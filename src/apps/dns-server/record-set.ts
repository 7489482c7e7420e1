import type { Octets, ResourceRecord } from "../../wire/dns/index.ts";

/** The records of one name and type. Each answer begins one record later than the last. */
export class RecordSet {
  readonly #records: readonly ResourceRecord[];
  /** Begins by chance, or every agent would favour the first address after every change. */
  #turn: number;

  constructor(records: readonly ResourceRecord[]) {
    this.#records = records;
    this.#turn = Math.floor(Math.random() * this.#records.length);
  }

  /** The records of the next answer. */
  next(countMax: number): ResourceRecord[] {
    const records = this.#records;
    const first = this.#turn++;
    const answer: ResourceRecord[] = [];
    const count = Math.min(records.length, countMax);
    for (let i = 0; i < count; i++) answer.push(records[(first + i) % records.length]!);
    return answer;
  }
}

/** What a name that exists holds. It may be nothing. */
export type Node = ReadonlyMap<number, RecordSet>;

/** Gathers the records of one name. Of equal records one is kept (RFC 2181 §5). */
export class NodeBuilder {
  readonly #byType = new Map<number, Map<Octets, ResourceRecord>>();

  add(record: ResourceRecord): void {
    const byData = this.#byType.get(record.type) ?? new Map<Octets, ResourceRecord>();
    this.#byType.set(record.type, byData.set(record.data, record));
  }

  build(): Node {
    const types = [...this.#byType];
    return new Map(types.map(([type, byData]) => [type, new RecordSet([...byData.values()])]));
  }
}

export function nodeOf(records: readonly ResourceRecord[]): Node {
  const builder = new NodeBuilder();
  for (const record of records) builder.add(record);
  return builder.build();
}
