import { type Octets, type ResourceRecord, TYPE } from "../../wire/dns/index.ts";
import type { NamedHost } from "./named-host.ts";

/** Each query of a name goes through its hosts, and may look all of them up. */
const HOSTS_MAX = 100;
const NONE: readonly ResourceRecord[] = [];

/** The records of one name and type. Each answer begins one record later than the last. */
export class RecordSet {
  readonly #records: readonly ResourceRecord[];
  /** The data of the records. Only a name with hosts needs them. */
  #data: ReadonlySet<Octets> | undefined;
  /** Begins by chance, or every agent would favour the first address after every change. */
  #turn = Math.floor(Math.random() * 2 ** 24);

  constructor(records: readonly ResourceRecord[]) {
    this.#records = records;
  }

  /** The records of the next answer. `more` take their turns as if they belonged to the set. */
  next(countMax: number, more: readonly ResourceRecord[] = NONE): ResourceRecord[] {
    const own = this.#records;
    const others = more.length === 0 ? NONE : this.#withoutEqual(more);
    const total = own.length + others.length;
    const first = this.#turn++;
    const answer: ResourceRecord[] = [];
    for (let i = 0; i < Math.min(total, countMax); i++) {
      const at = (first + i) % total;
      answer.push(at < own.length ? own[at]! : others[at - own.length]!);
    }
    return answer;
  }

  #withoutEqual(records: readonly ResourceRecord[]): ResourceRecord[] {
    const known = (this.#data ??= new Set(this.#records.map(({ data }) => data)));
    const byData = new Map(records.map((record) => [record.data, record]));
    return [...byData.values()].filter(({ data }) => !known.has(data));
  }
}

/** What a name that exists holds. It may be nothing. */
export interface Node {
  /** By type. With hosts there are sets for A, AAAA and CNAME, which may be empty. */
  readonly sets: ReadonlyMap<number, RecordSet>;
  /** The instances whose addresses a look-up gives. */
  readonly hosts: readonly NamedHost[];
  /** Whether an instance has an IP address of its own. */
  readonly hasAddress: boolean;
}

/** Gathers the records of one name. Of equal records one is kept (RFC 2181 §5). */
export class NodeBuilder {
  readonly #byType = new Map<number, Map<Octets, ResourceRecord>>();
  readonly #hosts: NamedHost[] = [];

  add(record: ResourceRecord): void {
    const byData = this.#byType.get(record.type) ?? new Map<Octets, ResourceRecord>();
    this.#byType.set(record.type, byData.set(record.data, record));
  }

  addHost(host: NamedHost): void {
    this.#hosts.push(host);
    this.add(host.record);
  }

  build(): Node {
    const sets = new Map<number, RecordSet>();
    for (const [type, byData] of this.#byType) sets.set(type, new RecordSet([...byData.values()]));
    const hasAddress = sets.has(TYPE.A) || sets.has(TYPE.AAAA);
    const all = this.#hosts;
    for (const type of all.length > 0 ? [TYPE.A, TYPE.AAAA, TYPE.CNAME] : [])
      if (!sets.has(type)) sets.set(type, new RecordSet(NONE));
    // Of too many hosts each agent takes another part.
    const first = Math.floor(Math.random() * all.length);
    const hosts = all.slice(0, HOSTS_MAX).map((_, i) => all[(first + i) % all.length]!);
    return { sets, hosts, hasAddress };
  }
}

export function nodeOf(records: readonly ResourceRecord[]): Node {
  const builder = new NodeBuilder();
  for (const record of records) builder.add(record);
  return builder.build();
}
