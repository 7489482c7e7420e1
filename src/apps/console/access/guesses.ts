import { hash } from "node:crypto";

/** Attempts that cost no waiting, since people mistype. */
const FREE_ATTEMPTS = 5;
const FIRST_WAIT_MS = 1000;
const WAIT_MS_MAX = 5 * 60_000;
const FORGET_MS = 3600_000;
/** At the bound, the one whose last attempt is oldest is forgotten. */
const SUBJECTS_MAX = 16_384;

/**
 * Makes guessing slow: after a few attempts, each further one doubles the wait. An attempt counts
 * when it begins, so that neither many at once nor hanging up gains anything.
 */
export class Guesses {
  readonly #now: () => number;
  /** By digest, since strangers choose the subjects. In the order of the last attempt. */
  readonly #attempts = new Map<string, { readonly count: number; readonly at: number }>();

  constructor(now: () => number = Date.now) {
    this.#now = now;
  }

  /** Milliseconds until the subject may try again; 0 if it may now. */
  waitMs(subject: string): number {
    const { count, at } = this.#of(subject);
    if (count < FREE_ATTEMPTS) return 0;
    const waitMs = Math.min(FIRST_WAIT_MS * 2 ** (count - FREE_ATTEMPTS), WAIT_MS_MAX);
    return Math.max(0, at + waitMs - this.#now());
  }

  count(subject: string): void {
    const { count } = this.#of(subject);
    this.forget(subject);
    this.#attempts.set(digestOf(subject), { count: count + 1, at: this.#now() });
    if (this.#attempts.size > SUBJECTS_MAX) {
      this.#attempts.delete(this.#attempts.keys().next().value!);
    }
  }

  /** Takes back one attempt, which was no wrong guess. */
  pardon(subject: string): void {
    const { count, at } = this.#of(subject);
    if (count > 0) this.#attempts.set(digestOf(subject), { count: count - 1, at });
  }

  forget(subject: string): void {
    this.#attempts.delete(digestOf(subject));
  }

  #of(subject: string): { readonly count: number; readonly at: number } {
    const known = this.#attempts.get(digestOf(subject));
    return known !== undefined && this.#now() < known.at + FORGET_MS ? known : { count: 0, at: 0 };
  }
}

const digestOf = (subject: string): string => hash("sha256", subject, "base64");
