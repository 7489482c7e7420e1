import { hash, randomBytes } from "node:crypto";
import type { Ending } from "./ending.ts";

export interface SecretLimits<T> {
  /** The most secrets that are kept. One more invalidates the least recently used secret. */
  readonly countMax: number;
  readonly idleMs: number;
  readonly lifeMs: number;
  /** Called once for each value, however its secret ends. */
  readonly onEnd?: (value: T) => void;
  /** Defaults to the wall clock, which keeps running while a laptop sleeps. */
  readonly now?: () => number;
}

interface Entry<T> {
  readonly value: T;
  readonly madeAt: number;
  readonly usedAt: number;
}

/**
 * Stores values under random secrets, such as session tokens. Each secret is valid for a limited
 * time.
 */
export class Secrets<T> {
  readonly #limits: SecretLimits<T>;
  readonly #now: () => number;
  /**
   * Keyed by the secret's digest, so that the timing of a look-up reveals nothing about a secret.
   * The least recently used entry is first.
   */
  readonly #entries = new Map<string, Entry<T>>();
  /** Why secrets have ended, by digest. Beyond `countMax`, the oldest reason is forgotten. */
  readonly #endings = new Map<string, Ending>();

  constructor(limits: SecretLimits<T>) {
    this.#limits = limits;
    this.#now = limits.now ?? Date.now;
  }

  /** All values, the least recently used first. */
  get values(): T[] {
    return [...this.#entries.values()].map(({ value }) => value);
  }

  /** Returns the secret: 192 random bits, in letters that a URL and a header can hold. */
  add(value: T): string {
    const secret = randomBytes(24).toString("hex");
    this.#entries.set(digestOf(secret), { value, madeAt: this.#now(), usedAt: this.#now() });
    if (this.#entries.size > this.#limits.countMax)
      this.#end(this.#entries.keys().next().value!, "evicted");
    return secret;
  }

  /** The value of a valid secret. A successful look-up resets the secret's idle time. */
  find(secret: string): T | undefined {
    const digest = digestOf(secret);
    const entry = this.#entries.get(digest);
    if (entry === undefined) return undefined;
    const expiry = this.#expiryOf(entry);
    if (expiry !== undefined) return void this.#end(digest, expiry);
    this.#entries.delete(digest);
    this.#entries.set(digest, { ...entry, usedAt: this.#now() });
    return entry.value;
  }

  /** Why a secret has ended; undefined if it is valid, unknown, or has ended long ago. */
  endingOf(secret: string): Ending | undefined {
    return this.#endings.get(digestOf(secret));
  }

  end(secret: string): void {
    this.#end(digestOf(secret), "signed-out");
  }

  /** Ends all expired secrets, and the secrets of the values for which `choose` names a reason. */
  sweep(choose: (value: T) => Ending | undefined = () => undefined): void {
    for (const [digest, entry] of this.#entries) {
      const ending = this.#expiryOf(entry) ?? choose(entry.value);
      if (ending !== undefined) this.#end(digest, ending);
    }
  }

  #expiryOf({ madeAt, usedAt }: Entry<T>): Ending | undefined {
    const { idleMs, lifeMs } = this.#limits;
    if (this.#now() >= usedAt + idleMs) return "idle";
    return this.#now() >= madeAt + lifeMs ? "old" : undefined;
  }

  #end(digest: string, ending: Ending): void {
    const entry = this.#entries.get(digest);
    if (entry === undefined) return;
    this.#entries.delete(digest);
    if (this.#endings.set(digest, ending).size > this.#limits.countMax)
      this.#endings.delete(this.#endings.keys().next().value!);
    this.#limits.onEnd?.(entry.value);
  }
}

const digestOf = (secret: string): string => hash("sha256", secret, "base64");
