import type { CatalogView } from "../../client/directory/index.ts";
import { assert } from "../../common/base/index.ts";
import {
  CLASS,
  type CodeName,
  encodeName,
  type Host,
  nsRecord,
  type Octets,
  type Query,
  type ResourceRecord,
  type Response,
  soaRecord,
  TYPE,
} from "../../wire/dns/index.ts";
import { ADDR, addressOf, domainProblem, hostOf } from "./hosts.ts";
import { type Node, nodeOf, type RecordSet } from "./record-set.ts";
import { Services } from "./services.ts";

export interface ZoneOptions {
  /** The zone's name. `domainProblem` must have nothing against it. */
  readonly domain: string;
  /** Of all records, and of negative answers. A whole number below 2^31. */
  readonly ttlSeconds: number;
  /** The most A or AAAA records in an answer, at least 1. SRV answers have no such limit. */
  readonly addressesMax: number;
}

const TCP = "_tcp";
/** A name that only leads to others. NXDOMAIN would deny those too (RFC 8020). */
const EMPTY: Node = new Map();

/** Answers queries from the present state of a catalog. */
export class Zone {
  readonly #options: ZoneOptions;
  readonly #catalog: CatalogView;
  readonly #name: Octets;
  readonly #labels: readonly string[];
  readonly #server: Host;
  readonly #mailbox: Octets;
  readonly #services: Services;
  /** True between the catalog's first state and the end of `Services.prepare` for it. */
  #isLoading = false;

  /** `server` is the address or name by which the zone's NS and SOA records call this server. */
  constructor(options: ZoneOptions, server: string, catalog: CatalogView) {
    const { domain } = options;
    assert(domainProblem(domain) === undefined, "the zone has no valid domain");
    this.#options = options;
    this.#catalog = catalog;
    this.#name = encodeName(domain);
    this.#labels = domain.toLowerCase().split(".").filter(Boolean);
    this.#server = hostOf(server, this.#name);
    this.#services = new Services(catalog, this.#name);
    this.#mailbox = encodeName(`hostmaster.${domain}`);
  }

  /**
   * Keeps the records of large services made, so that no query has to make them. Resolves, when
   * those of the present state are, to the function that ends this.
   */
  async keepPrepared(): Promise<() => void> {
    let hadState = this.#catalog.isReady;
    const stop = this.#catalog.subscribe((names) => {
      const prepared = this.#services.prepare(names);
      if (hadState) return;
      hadState = this.#isLoading = true;
      void prepared.then(() => (this.#isLoading = false));
    });
    await this.#services.prepare(this.#catalog.names());
    return stop;
  }

  /** The response has at most `recordsMax` answers. */
  answer({ problem, question }: Query, recordsMax: number): Response {
    if (problem !== undefined) return failure(problem);
    const { type } = question;
    const path = this.#pathOf(question.labels);
    const isInternet = question.class === CLASS.IN || question.class === CLASS.ANY;
    const isTransfer = type === TYPE.AXFR || type === TYPE.IXFR;
    if (path === undefined || !isInternet || isTransfer) return failure("REFUSED");
    // Resolvers would keep an NXDOMAIN, and load balancers would drop their servers for it.
    if (!this.#catalog.isReady || this.#isLoading) return failure("SERVFAIL");
    const node = this.#find(path);
    if (node === undefined) return this.#denial("NXDOMAIN");
    // One set of records is enough for ANY (RFC 8482 §4.1).
    const found = type === TYPE.ANY ? (node.keys().next().value ?? type) : type;
    const records = node.get(found);
    if (records === undefined) return this.#denial("NOERROR");
    return this.#success(found, records, recordsMax);
  }

  /** The labels before the zone's; undefined for a name outside the zone. */
  #pathOf(labels: readonly Octets[]): readonly Octets[] | undefined {
    const depth = labels.length - this.#labels.length;
    const isInside = this.#labels.every((label, i) => labels[depth + i] === label);
    return isInside ? labels.slice(0, depth) : undefined;
  }

  /** Undefined if the name does not exist. A service may be called "addr", too. */
  #find(path: readonly Octets[]): Node | undefined {
    const last = path.at(-1);
    if (last === undefined) return nodeOf([this.#soa(), nsRecord(this.#server)]);
    if (path.length === 1) {
      return this.#services.find(last) ?? (last === ADDR || last === TCP ? EMPTY : undefined);
    }
    const label = path.length === 2 ? path[0]! : "";
    if (last === TCP) return label[0] === "_" ? this.#services.find(label.slice(1)) : undefined;
    const address = last === ADDR ? addressOf(label) : undefined;
    return address ? nodeOf([address]) : this.#services.findTagged(last, path.slice(0, -1));
  }

  #success(type: number, records: RecordSet, recordsMax: number): Response {
    const { ttlSeconds, addressesMax } = this.#options;
    const countMax = type === TYPE.A || type === TYPE.AAAA ? addressesMax : Infinity;
    return { code: "NOERROR", ttlSeconds, answers: records.next(Math.min(countMax, recordsMax)) };
  }

  /** The SOA record tells a resolver how long the denial holds (RFC 2308 §3). */
  #denial(code: CodeName): Response {
    const authority = { zone: this.#name, soa: this.#soa() };
    return { code, ttlSeconds: this.#options.ttlSeconds, answers: [], authority };
  }

  #soa(): ResourceRecord {
    return soaRecord({
      server: this.#server.name,
      mailbox: this.#mailbox,
      serial: this.#catalog.revision,
      negativeTtlSeconds: this.#options.ttlSeconds,
    });
  }
}

function failure(code: CodeName): Response {
  return { code, ttlSeconds: 0, answers: [] };
}
