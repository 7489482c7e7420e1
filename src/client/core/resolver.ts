import type { LookUp } from "../../wire/sockets/index.ts";
import { within } from "./context.ts";
import { Deadline } from "./deadline.ts";
import { parseEndpoint } from "./channel/endpoint.ts";
import { nameToLookUp } from "./channel/socket.ts";

/** Addresses are used for this long. The system's resolver does not tell the TTL of a record. */
const FRESH_MS = 30_000;
/** The same after a failure, which may mean that a member has moved. */
const AFTER_FAILURE_MS = 1_000;
const LOOK_UP_MS = 5_000;
/** Further addresses of one name get no connection. */
const ADDRESSES_MAX = 32;

/** One server: an endpoint, or one of the addresses of its name. */
export interface Target {
  readonly endpoint: string;
  readonly ip?: string | undefined;
}

/** The servers behind one endpoint. Without `lookUp`, the endpoint counts as one server. */
export class Resolver {
  readonly endpoint: string;
  /** Empty until the first look-up has ended. */
  targets: readonly Target[];
  readonly #lookUp: ((signal: AbortSignal) => ReturnType<LookUp>) | undefined;
  /** Infinity during a look-up. */
  #resolvedAt = -Infinity;
  #needsRefresh = false;

  constructor(endpoint: string, lookUp: LookUp | undefined) {
    const name = lookUp && nameToLookUp(parseEndpoint(endpoint));
    this.endpoint = endpoint;
    this.#lookUp = name === undefined ? undefined : (signal) => lookUp!(name, signal);
    this.targets = name === undefined ? [{ endpoint }] : [];
  }

  get isDue(): boolean {
    if (this.#lookUp === undefined) return false;
    return (
      performance.now() - this.#resolvedAt >= (this.#needsRefresh ? AFTER_FAILURE_MS : FRESH_MS)
    );
  }

  /** Brings the next look-up forward. */
  refreshSoon(): void {
    this.#needsRefresh = true;
  }

  /** Renews `targets`. While the name server fails, the known addresses stay. */
  async resolve(signal: AbortSignal): Promise<void> {
    const { endpoint } = this;
    this.#resolvedAt = Infinity;
    this.#needsRefresh = false;
    const limits = { signal, deadline: Deadline.in(LOOK_UP_MS) };
    const found = await within(this.#lookUp!(signal), limits).catch(() => []);
    const ips = [...new Set(found.map(({ address }) => address))].slice(0, ADDRESSES_MAX);
    if (ips.length > 0) this.targets = ips.map((ip) => ({ endpoint, ip }));
    // Dialing the name itself reports why it has no address.
    else if (this.targets.length === 0) this.targets = [{ endpoint }];
    this.#resolvedAt = performance.now();
  }
}
