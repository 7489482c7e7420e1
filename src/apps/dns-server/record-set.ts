import { type Octets, type ResourceRecord, TYPE } from "../../wire/dns/index.ts";
import type { NamedHost } from "./named-host.ts";

/**
 * The most named hosts for one DNS name: each query iterates over them, and may look them all up.
 */
const HOSTS_MAX = 100;
const NONE: readonly ResourceRecord[] = [];

/** The records of one name and type, served round-robin: each answer begins one record later. */
export class RecordSet {
  readonly #records: readonly ResourceRecord[];
  /** The records' data, to detect duplicates. Built on demand, only for a name with named hosts. */
  #data: ReadonlySet<Octets> | undefined;
  /** Starts at random, or every agent would favour the first address after every change. */
  #rotation = Math.floor(Math.random() * 2 ** 24);

  constructor(records: readonly ResourceRecord[]) {
    this.#records = records;
  }

  /** The records of the next answer. Those in `more` are rotated as if they belonged to the set. */
  next(countMax: number, more: readonly ResourceRecord[] = NONE): ResourceRecord[] {
    const own = this.#records;
    const others = more.length === 0 ? NONE : this.#withoutEqual(more);
    const total = own.length + others.length;
    const first = this.#rotation++;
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

/** The records of a DNS name that exists. There may be none. */
export interface Node {
  /**
   * By record type. A node with `hosts` always has sets for A, AAAA and CNAME, which may be empty.
   */
  readonly sets: ReadonlyMap<number, RecordSet>;
  /** The instances that have a host name, whose addresses must be looked up. */
  readonly hosts: readonly NamedHost[];
  /** Whether any instance is registered with an IP address. */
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
    // With more than `HOSTS_MAX` hosts, each agent takes a different, random part of them.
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
