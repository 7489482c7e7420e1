import { after } from "../../common/timers/index.ts";
import { encodeName, type ResourceRecord, srvRecord } from "../../wire/dns/index.ts";

/** The result of a look-up answers queries for this long. */
const FRESH_MS = 2_000;
/**
 * Queries wait for a look-up for at most this long, since clients repeat a query after 2 to 5 s.
 */
const WAIT_MS_MAX = 1_000;
const ADDRESSES_MAX = 32;

/** Resolves to the A and AAAA records of a name, or to undefined if the look-up has failed. */
export type FindAddresses = (name: string) => Promise<readonly ResourceRecord[] | undefined>;

/**
 * An instance whose address has a host name. The zone answers with that name's addresses, because
 * glibc and dnsmasq follow no CNAME, and a CNAME cannot stand beside other instances.
 */
export class NamedHost {
  readonly name: string;
  /** The instance's SRV record. Its glue, the address record sent with it, is `addresses[0]`. */
  readonly record: ResourceRecord;
  /** The result of the last successful look-up: A before AAAA, in a fixed order. */
  addresses: readonly ResourceRecord[] = [];
  /** When the addresses must be looked up again. Infinity while a look-up is running. */
  #freshUntilMs = 0;
  #wait: Promise<void> | undefined;

  constructor(name: string, port: number) {
    this.name = name;
    const record = srvRecord({ name: encodeName(name), address: undefined }, port);
    this.record = Object.defineProperty(record, "glue", { get: () => this.addresses[0] });
  }

  /**
   * Starts a look-up if the last result is old. Returns a promise if a query should wait for one.
   */
  refresh(find: FindAddresses): Promise<void> | undefined {
    if (performance.now() < this.#freshUntilMs) return this.#wait;
    this.#freshUntilMs = Infinity;
    const { promise, resolve } = Promise.withResolvers<void>();
    const endWait = (): void => {
      this.#wait = undefined;
      timer.stop();
      resolve();
    };
    const timer = after(WAIT_MS_MAX, endWait);
    void find(this.name).then((found) => {
      this.addresses = found?.toSorted(inFixedOrder).slice(0, ADDRESSES_MAX) ?? this.addresses;
      this.#freshUntilMs = performance.now() + FRESH_MS;
      endWait();
    });
    return (this.#wait = promise);
  }
}

/**
 * The order must be stable, because HAProxy moves a server whenever the glue of its SRV record
 * changes.
 */
function inFixedOrder(a: ResourceRecord, b: ResourceRecord): number {
  return a.type - b.type || (a.data < b.data ? -1 : 1);
}
