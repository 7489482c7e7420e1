import { hash } from "node:crypto";

/** At the bound, the subject whose last attempt is oldest is forgotten. */
const SUBJECTS_MAX = 16_384;

export interface Allowance {
  /** The number of attempts that need no wait, since people mistype. */
  readonly burst: number;
  /** After the burst, one further attempt is allowed per interval. */
  readonly intervalMs: number;
}

/**
 * Slows down the guessing of passwords, for each subject (a network or a user name). An attempt
 * counts from its start, so neither parallel attempts nor closing the connection early gains
 * anything.
 */
export class LoginThrottle {
  readonly #allowance: Allowance;
  readonly #now: () => number;
  /**
   * When each subject will have its full burst again. The keys are digests, which have a fixed
   * size, since unauthenticated callers choose the subjects.
   */
  readonly #clearAt = new Map<string, number>();

  constructor(allowance: Allowance, now = (): number => performance.now()) {
    this.#allowance = allowance;
    this.#now = now;
  }

  /** Milliseconds until the subject may try again; 0 if it may now. */
  waitMs(subject: string): number {
    const { burst, intervalMs } = this.#allowance;
    return Math.max(0, this.#debtMs(digestOf(subject)) - (burst - 1) * intervalMs);
  }

  count(subject: string): void {
    this.#add(digestOf(subject), this.#allowance.intervalMs);
  }

  /**
   * Takes back one counted attempt that was not a wrong password. Earlier wrong attempts still
   * count.
   */
  refund(subject: string): void {
    this.#add(digestOf(subject), -this.#allowance.intervalMs);
  }

  #debtMs(digest: string): number {
    return Math.max(0, (this.#clearAt.get(digest) ?? 0) - this.#now());
  }

  #add(digest: string, ms: number): void {
    const debtMs = this.#debtMs(digest) + ms;
    this.#clearAt.delete(digest);
    if (debtMs > 0) this.#clearAt.set(digest, this.#now() + debtMs);
    if (this.#clearAt.size > SUBJECTS_MAX) this.#clearAt.delete(this.#clearAt.keys().next().value!);
  }
}

/**
 * The subject for an address: an IPv4 address itself, or the /64 of an IPv6 address, since one
 * machine can choose any address in it. `address` is in its short form.
 */
export function networkOf(address: string): string {
  if (!address.includes(":")) return address;
  const [head = [], tail = []] = address.split("::").map((part) => part.match(/[^:]+/g) ?? []);
  const zeros = Array.from({ length: 8 - head.length - tail.length }, () => "0");
  return [...head, ...zeros, ...tail].slice(0, 4).join(":");
}

const digestOf = (subject: string): string => hash("sha256", subject, "base64");
