import { sleep } from "../../../common/timers/index.ts";
import { type Client, StatusError } from "../../core/index.ts";
import { type Offer, Registrar, StoredReason } from "../../directory/index.ts";

const CHECKS_PER_TTL = 6;

interface DirectoryKeeperOptions {
  readonly ttlSeconds: number;
  /** Resolves to the reason why the instance is failing; undefined if it is healthy. */
  readonly diagnose: (() => Promise<string | undefined>) | undefined;
  /** Called once, when the instance has first been stored, whether as passing or as failing. */
  onState(): void;
  /** Called with each failure. Another attempt follows. */
  onError(error: unknown): void;
}

/** Keeps one instance in the shared directory, where a failing one stays with its reason. */
export class DirectoryKeeper {
  readonly #registrar: Registrar;
  readonly #closing = new AbortController();
  #isHealthy = false;

  constructor(client: Client, offer: Offer, options: DirectoryKeeperOptions) {
    this.#registrar = new Registrar(client, {
      ttlSeconds: options.ttlSeconds,
      // Passes on the cluster's own error, because the user's program may need its status code.
      onError: (error) =>
        options.onError(error instanceof StatusError ? error : (error.cause ?? error)),
    });
    void this.#run(offer, options);
  }

  get isRegistered(): boolean {
    return this.#isHealthy && this.#registrar.isRegistered;
  }

  close(): Promise<void> {
    this.#closing.abort();
    return this.#registrar.close({ withdraw: true });
  }

  async #run(offer: Offer, options: DirectoryKeeperOptions): Promise<void> {
    const { signal } = this.#closing;
    let stored: StoredReason | undefined;
    for (let isFirst = true; !signal.aborted; isFirst = false) {
      const found = await options.diagnose?.();
      const nowMs = performance.now();
      this.#isHealthy = found === undefined;
      stored = found === undefined ? undefined : (stored ?? new StoredReason(found, nowMs));
      const reason = found && stored?.update(found, nowMs);
      this.#registrar.set({ ...offer, health: this.#isHealthy ? "passing" : "failing", reason });
      // A rejection of `flush` is ignored here, because the registrar reports refusals to
      // `onError`.
      if (isFirst) this.#registrar.flush().then(options.onState, () => {});
      if (options.diagnose === undefined) return;
      await sleep((options.ttlSeconds * 1_000) / CHECKS_PER_TTL, signal);
    }
  }
}
