/**
 * The most messages that are reported in one outage. A message may contain the port of a
 * connection, so an outage can produce any number of different ones.
 */
const MESSAGES_MAX = 16;

/**
 * Remembers the failures of one outage, so that each is reported only once. The attempts during an
 * outage fail with the same few messages over and over.
 */
export class RepeatedFailures {
  readonly #messages = new Set<string>();

  isNew({ message }: Error): boolean {
    if (this.#messages.has(message) || this.#messages.size >= MESSAGES_MAX) return false;
    this.#messages.add(message);
    return true;
  }

  /** Call when an attempt has succeeded. Forgets all failures, so they can be reported again. */
  end(): void {
    this.#messages.clear();
  }
}
