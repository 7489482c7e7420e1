/** Messages may name a connection's port, so an outage can have any number of them. */
const MESSAGES_MAX = 16;

/** Tells which failures are news. The attempts of an outage fail in a few ways, over and over. */
export class RepeatedFailures {
  readonly #messages = new Set<string>();

  isNew({ message }: Error): boolean {
    if (this.#messages.has(message) || this.#messages.size >= MESSAGES_MAX) return false;
    this.#messages.add(message);
    return true;
  }

  /** An attempt has succeeded. */
  end(): void {
    this.#messages.clear();
  }
}
