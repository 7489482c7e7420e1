import { isDeepStrictEqual } from "node:util";
import { decodeEndpoint } from "../../client/index.ts";
import type { KeySpace } from "../api/client.ts";
import type { CallOptions, Entry } from "../api/keys.ts";
import { checkOptions } from "../arguments.ts";
import type { Core, Lifetime } from "../core.ts";
import { notify, warn } from "../failures.ts";
import { invalid } from "../json.ts";
import { Mirror, type State } from "../mirror.ts";
import { Space } from "../space.ts";
import { HeartbeatMonitor } from "./heartbeat-monitor.ts";
import { prefixOf } from "./layout.ts";

/** One instance of a service, as it has registered. */
export interface Instance {
  readonly address: string;
  readonly metadata: unknown;
}

export interface DiscoverOptions {
  /** Called after `instances` has changed, but not for the first list. */
  readonly onChange?: ((instances: readonly Instance[]) => void) | undefined;
  /** Called with failed reads and foreign keys. By default all but outages are warnings. */
  readonly onError?: ((error: Error) => void) | undefined;
  /**
   * False saves up to six small calls for each instance in each TTL. A dead instance may then stay
   * for another TTL after each election.
   */
  readonly checkLeases?: boolean | undefined;
  /** Time for reading the list. */
  readonly timeoutMs?: number | undefined;
  /** Closes the service. */
  readonly signal?: AbortSignal | undefined;
}

/** The living instances of a service. While the cluster is away, the last known ones stay. */
export interface Service extends AsyncDisposable {
  /** In the order of their addresses. A change replaces the array. */
  readonly instances: readonly Instance[];
  /** The instance whose turn it is; undefined if there is none. */
  pick(): Instance | undefined;
  /** Like `pick`, but waits for an instance. Rejects with `TimeoutError`. */
  wait(options?: CallOptions): Promise<Instance>;
  /** Waits until `instances` shows the cluster's present state, as after `register` in a test. */
  sync(options?: CallOptions): Promise<void>;
  close(): Promise<void>;
}

/** Follows the instances of a service. Resolves with the present ones, which may be none. */
export async function discover(
  client: KeySpace,
  service: string,
  options: DiscoverOptions = {},
): Promise<Service> {
  checkOptions(options, "onChange", "onError", "checkLeases");
  const directory = new Directory(Space.coreOf(client), prefixOf(service), options);
  try {
    await directory.start();
    return directory;
  } catch (error) {
    await directory.close();
    throw error;
  }
}

/** One key of the directory. A key that is not the record of an instance has only its entry. */
interface Listing {
  readonly entry: Entry;
  readonly instance?: Instance;
  readonly monitor?: HeartbeatMonitor;
}

class Directory implements Service {
  instances: readonly Instance[] = [];
  readonly #core: Core;
  readonly #options: DiscoverOptions;
  readonly #life: Lifetime;
  readonly #listings = new Map<string, Listing>();
  readonly #mirror: Mirror;
  /** Consumers that start together begin at different instances. */
  #turn = Math.floor(Math.random() * 2 ** 20);
  #hasStarted = false;

  constructor(core: Core, prefix: string, options: DiscoverOptions) {
    this.#core = core;
    this.#options = options;
    this.#life = core.lifetime(options.signal, async () => {
      for (const { monitor } of this.#listings.values()) monitor?.stop();
    });
    this.#mirror = new Mirror(core, prefix, this.#life.signal);
  }

  start(): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const { signal } = this.#life;
    const onError = (error: Error): void =>
      this.#hasStarted ? this.#report(error) : reject(error);
    const follow = async (): Promise<void> => {
      for await (const state of this.#mirror.states(this.#options.timeoutMs, onError)) {
        this.#update(state);
        this.#hasStarted = true;
        resolve();
      }
    };
    void follow().then(() => reject(signal.reason));
    return promise;
  }

  pick(): Instance | undefined {
    return this.instances[this.#turn++ % this.instances.length];
  }

  async wait(options: CallOptions = {}): Promise<Instance> {
    const hasAny = (): boolean => this.instances.length > 0;
    while (!hasAny()) await this.#mirror.until(hasAny, options);
    return this.pick()!;
  }

  sync(options?: CallOptions): Promise<void> {
    return this.#mirror.sync(options);
  }

  close(): Promise<void> {
    return this.#life.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #update({ entries }: State): void {
    for (const [key, { entry, monitor }] of this.#listings) {
      const now = entries.get(key);
      if (now?.modRevision === entry.modRevision && now.lease === entry.lease) continue;
      monitor?.stop();
      this.#listings.delete(key);
    }
    for (const [key, entry] of entries) {
      if (!this.#listings.has(key)) this.#listings.set(key, this.#listingOf(entry));
    }
    this.#publish();
  }

  #listingOf(entry: Entry): Listing {
    const record = decodeEndpoint(entry.bytes);
    if (record === undefined) {
      this.#report(invalid(entry.key, [{ message: 'an instance is JSON with a text "Addr"' }]));
      return { entry };
    }
    const instance = { address: record.address, metadata: record.metadata };
    if (this.#options.checkLeases === false) return { entry, instance };
    return {
      entry,
      instance,
      monitor: new HeartbeatMonitor(this.#core, entry, () => this.#publish()),
    };
  }

  #publish(): void {
    const living = [...this.#listings.values()]
      .flatMap(({ instance, monitor }) =>
        instance === undefined || monitor?.isDead ? [] : instance,
      )
      .sort((a, b) => (a.address < b.address ? -1 : 1));
    if (isDeepStrictEqual(living, this.instances)) return;
    this.instances = Object.freeze(living);
    this.#mirror.wake();
    if (this.#hasStarted) notify(this.#options.onChange, this.instances);
  }

  #report(error: Error): void {
    notify(this.#options.onError ?? warn, error);
  }
}
