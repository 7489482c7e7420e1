/**
 * Remembers what is failing, so that a failure and its recovery are each reported once. A subject
 * names what fails, such as an endpoint. A caller with only one subject leaves it out.
 */
export class RepeatedFailures {
  readonly #messages = new Map<string, string>();
  readonly #subjectsMax: number;

  /** While `subjectsMax` subjects are failing, no failure counts as new. */
  constructor(subjectsMax = Infinity) {
    this.#subjectsMax = subjectsMax;
  }

  /**
   * Records a failure. Returns true if the subject was not failing, or was failing with another
   * message. Always returns false, and records nothing, while `subjectsMax` subjects are failing.
   */
  isNew({ subject = "", message = "" }: { subject?: string; message?: string } = {}): boolean {
    if (this.#messages.get(subject) === message || this.#messages.size >= this.#subjectsMax)
      return false;
    this.#messages.set(subject, message);
    return true;
  }

  /** Notes a success. True if the subject was failing, so that this is its recovery. */
  end(subject = ""): boolean {
    return this.#messages.delete(subject);
  }

  /** Forgets all failures, so that they are reported again. */
  clear(): void {
    this.#messages.clear();
  }
}
