import type { ResourceRecord } from "../../wire/dns/index.ts";

/** The records of one name and type. Each answer begins one record later than the last. */
export class RecordSet {
  readonly #records: readonly ResourceRecord[];
  /** Begins by chance, or every agent would favour the first address after every change. */
  #turn: number;

  /** Of equal records one is kept (RFC 2181 §5). */
  constructor(records: readonly ResourceRecord[]) {
    this.#records = [...new Map(records.map((record) => [record.data, record])).values()];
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

export function nodeOf(records: readonly ResourceRecord[]): Node {
  const byType = Map.groupBy(records, ({ type }) => type);
  return new Map([...byType].map(([type, ofType]) => [type, new RecordSet(ofType)]));
}
