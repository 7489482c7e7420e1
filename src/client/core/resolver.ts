import type { LookUp } from "../../wire/sockets/index.ts";
import { within } from "./context.ts";
import { Deadline } from "./deadline.ts";
import { parseEndpoint } from "./channel/endpoint.ts";
import { nameToLookUp } from "./channel/socket.ts";

/** Addresses are used for this long. The system's resolver does not report the TTL of a record. */
const FRESH_MS = 30_000;
/** After a failure, addresses are used only for this long, because a member may have moved. */
const AFTER_FAILURE_MS = 1_000;
const LOOK_UP_MS = 5_000;
/** The most addresses of one name that are used. Any further ones are ignored. */
const ADDRESSES_MAX = 32;

/** One server: an endpoint, or one of the addresses of its name. */
export interface Target {
  readonly endpoint: string;
  readonly ip?: string | undefined;
}

/**
 * Finds the servers that one endpoint stands for. Without `lookUp`, the endpoint counts as one
 * server.
 */
export class Resolver {
  readonly endpoint: string;
  /**
   * The servers of the endpoint. If its name is looked up, this is empty until the first look-up
   * has ended.
   */
  targets: readonly Target[];
  readonly #lookUp: ((signal: AbortSignal) => ReturnType<LookUp>) | undefined;
  /** When the last look-up ended. Infinity during a look-up, so that no second one begins. */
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

  /** Makes the next look-up due sooner. */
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
    // No address is known. Dialing the name itself then fails with an error that says why.
    else if (this.targets.length === 0) this.targets = [{ endpoint }];
    this.#resolvedAt = performance.now();
  }
}
