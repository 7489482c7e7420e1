import { setMaxListeners } from "node:events";
import { networkErrorText, SerialQueue } from "../../common/base/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import type { ResourceRecord } from "../../wire/dns/index.ts";
import type { LookUp } from "../../wire/sockets/index.ts";
import { addressRecordOf } from "./hosts.ts";

/**
 * The most look-ups at a time; each takes two sockets. Beyond this, a name keeps its last addresses
 * until a later query.
 */
const UNDER_WAY_MAX = 256;
/**
 * A name that fails is logged once. At this many failing names the set is cleared, so they are
 * logged again.
 */
const LOGGED_MAX = 1024;

/** Asks the machine's resolver for the host names of instances. */
export class LookUps {
  readonly #lookUp: LookUp;
  readonly #logger: Logger;
  readonly #closing = new AbortController();
  readonly #logged = new Set<string>();
  #underWay = 0;
  readonly #queue = new SerialQueue();

  constructor(lookUp: LookUp, logger: Logger) {
    this.#lookUp = lookUp;
    this.#logger = logger;
    setMaxListeners(UNDER_WAY_MAX, this.#closing.signal);
  }

  /**
   * Resolves to the A and AAAA records of a host: none if the name does not exist, and undefined
   * after any other failure, or if too many look-ups are running. Never rejects.
   */
  async find(host: string): Promise<ResourceRecord[] | undefined> {
    if (this.#underWay >= UNDER_WAY_MAX) return undefined;
    const { signal } = this.#closing;
    this.#underWay++;
    try {
      // One query may need a hundred look-ups, so each begins in its own turn of the event loop.
      await this.#queue.run(() => new Promise(setImmediate));
      signal.throwIfAborted();
      const found = await this.#lookUp(host, signal);
      this.#logged.delete(host);
      return found.flatMap(({ address }) => addressRecordOf(address) ?? []);
    } catch (error) {
      if (!signal.aborted) this.#log(host, error as Error);
      return (error as NodeJS.ErrnoException).code === "ENOTFOUND" ? [] : undefined;
    } finally {
      this.#underWay--;
    }
  }

  close(): void {
    this.#closing.abort();
  }

  #log(host: string, cause: Error): void {
    if (this.#logged.has(host)) return;
    if (this.#logged.size >= LOGGED_MAX) this.#logged.clear();
    this.#logged.add(host);
    const error = networkErrorText(cause).replace("dial tcp: ", "");
    this.#logger.warn("cannot find the address of an instance's host", { host, error });
  }
}
