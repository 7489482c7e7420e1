import type { CatalogView } from "../../client/directory/index.ts";
import { assert } from "../../common/base/index.ts";
import {
  CLASS,
  cnameRecord,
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
import type { FindAddresses } from "./named-host.ts";
import { type Node, nodeOf } from "./record-set.ts";
import { Services } from "./services.ts";

export interface ZoneOptions {
  /** The zone's name. It must pass `domainProblem`. */
  readonly domain: string;
  /** The TTL of all records, and of negative answers. A whole number below 2^31. */
  readonly ttlSeconds: number;
  /** The most A or AAAA records in an answer, at least 1. SRV answers have no such limit. */
  readonly addressesMax: number;
}

const TCP = "_tcp";
/** For a name that has no records, but names below it. NXDOMAIN would deny those too (RFC 8020). */
const EMPTY: Node = nodeOf([]);
/**
 * While this many queries wait for look-ups, further ones are answered with the known addresses.
 */
const WAITING_MAX = 1024;

/** Answers queries from the present state of a catalog. */
export class Zone {
  readonly #options: ZoneOptions;
  readonly #catalog: CatalogView;
  readonly #name: Octets;
  readonly #labels: readonly string[];
  readonly #server: Host;
  readonly #mailbox: Octets;
  readonly #services: Services;
  readonly #findOutside: FindAddresses;
  #waiting = 0;
  /** True between the catalog's first state and the end of `Services.prepare` for it. */
  #isLoading = false;

  /**
   * `server` is the address or name by which the zone's NS and SOA records call this server.
   * `findOutside` gets the host names of instances that are not in the zone.
   */
  constructor(
    options: ZoneOptions,
    server: string,
    catalog: CatalogView,
    findOutside: FindAddresses,
  ) {
    const { domain } = options;
    assert(domainProblem(domain) === undefined, "the zone has no valid domain");
    this.#options = options;
    this.#catalog = catalog;
    this.#findOutside = findOutside;
    this.#name = encodeName(domain);
    this.#labels = labelsOf(domain);
    this.#server = hostOf(server, this.#name);
    this.#services = new Services(catalog, this.#name);
    this.#mailbox = encodeName(`hostmaster.${domain}`);
  }

  /**
   * Builds the records of large services whenever they change, so that no query has to. Resolves
   * once those of the current state are built, with a function that stops the updates.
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

  /**
   * Answers a query with at most `recordsMax` records in the answer section. With `mayWait`, the
   * result is a promise if host names must be looked up first.
   */
  answer(query: Query, recordsMax: number, mayWait: boolean = true): Response | Promise<Response> {
    const { problem, question } = query;
    if (problem !== undefined) return failure(problem);
    const { type } = question;
    const path = this.#pathOf(question.labels);
    const isInternet = question.class === CLASS.IN || question.class === CLASS.ANY;
    const isTransfer = type === TYPE.AXFR || type === TYPE.IXFR;
    if (path === undefined || !isInternet || isTransfer) return failure("REFUSED");
    // Until the services are loaded, the answer is SERVFAIL. Resolvers would cache NXDOMAIN, and
    // load balancers would drop their servers.
    if (!this.#catalog.isReady || this.#isLoading) return failure("SERVFAIL");
    const node = this.#find(path);
    if (node === undefined) return this.#denial("NXDOMAIN");
    const lookUps = mayWait && node.hosts.length > 0 ? this.#refresh(node) : undefined;
    if (lookUps !== undefined) return lookUps.then(() => this.answer(query, recordsMax, false));
    // Names such as `_api._tcp` exist for SRV queries, and a CNAME would hide their SRV records.
    const alias = path.at(-1) === TCP ? undefined : this.#alias(node, type);
    return alias ?? this.#records(node, type, recordsMax);
  }

  #refresh({ hosts }: Node): Promise<unknown> | undefined {
    const waits = hosts.flatMap((host) => host.refresh(this.#findAddresses) ?? []);
    if (waits.length === 0 || this.#waiting >= WAITING_MAX) return undefined;
    this.#waiting++;
    return Promise.all(waits).finally(() => this.#waiting--);
  }

  /**
   * Resolves an instance's host name. A name inside the zone gives only the IP addresses that its
   * instances are registered with, so that names cannot form a loop.
   */
  readonly #findAddresses: FindAddresses = async (name) => {
    const path = this.#pathOf(labelsOf(name));
    if (path === undefined) return this.#findOutside(name);
    const { sets } = this.#find(path) ?? EMPTY;
    return [TYPE.A, TYPE.AAAA].flatMap((type) => sets.get(type)?.next(Infinity) ?? []);
  };

  /** The labels before the zone's; undefined for a name outside the zone. */
  #pathOf(labels: readonly Octets[]): readonly Octets[] | undefined {
    const depth = labels.length - this.#labels.length;
    const isInside = this.#labels.every((label, i) => labels[depth + i] === label);
    return isInside ? labels.slice(0, depth) : undefined;
  }

  /**
   * The records of a name in the zone; undefined if the name does not exist. A service may be
   * called "addr", although the names of addresses are below that label.
   */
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

  #records({ sets, hosts }: Node, asked: number, recordsMax: number): Response {
    const { ttlSeconds, addressesMax } = this.#options;
    // One set of records is enough for ANY (RFC 8482 §4.1).
    const type = asked === TYPE.ANY ? (sets.keys().next().value ?? asked) : asked;
    const countMax = Math.min(isAddress(type) ? addressesMax : Infinity, recordsMax);
    const found = hosts.length > 0 ? addressesOf(hosts, type) : undefined;
    const answers = sets.get(type)?.next(countMax, found) ?? [];
    return answers.length > 0 ? { code: "NOERROR", ttlSeconds, answers } : this.#denial("NOERROR");
  }

  /**
   * A CNAME answer, if the agent knows no address of any instance: the client's resolver may know
   * more. Its TTL is 0, because a resolver that cached it would also follow it for SRV queries.
   */
  #alias({ sets, hosts, hasAddress }: Node, type: number): Response | undefined {
    if (hasAddress || !(isAddress(type) || type === TYPE.CNAME)) return undefined;
    if (hosts.some(({ addresses }) => addresses.length > 0)) return undefined;
    const outside = hosts.filter(({ name }) => this.#pathOf(labelsOf(name)) === undefined);
    const records = outside.map(({ name }) => cnameRecord(encodeName(name)));
    const answers = sets.get(TYPE.CNAME)?.next(1, records) ?? [];
    return answers.length > 0 ? { code: "NOERROR", ttlSeconds: 0, answers } : undefined;
  }

  /** A negative answer. Its SOA record tells a resolver how long to cache it (RFC 2308 §3). */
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

function addressesOf(hosts: Node["hosts"], type: number): ResourceRecord[] {
  return hosts.flatMap(({ addresses }) => addresses.filter((one) => one.type === type));
}

function isAddress(type: number): boolean {
  return type === TYPE.A || type === TYPE.AAAA;
}

function labelsOf(name: string): string[] {
  return name.toLowerCase().split(".").filter(Boolean);
}

function failure(code: CodeName): Response {
  return { code, ttlSeconds: 0, answers: [] };
}
