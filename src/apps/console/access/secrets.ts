import { hash, randomBytes } from "node:crypto";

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
    if (this.#entries.size > this.#limits.countMax) this.#end(this.#entries.keys().next().value!);
    return secret;
  }

  /** The value of a valid secret. A successful look-up resets the secret's idle time. */
  find(secret: string): T | undefined {
    const digest = digestOf(secret);
    const entry = this.#entries.get(digest);
    if (entry === undefined) return undefined;
    if (this.#isOver(entry)) return void this.#end(digest);
    this.#entries.delete(digest);
    this.#entries.set(digest, { ...entry, usedAt: this.#now() });
    return entry.value;
  }

  end(secret: string): void {
    this.#end(digestOf(secret));
  }

  /** Ends all expired secrets, and the secrets of the values for which `isChosen` is true. */
  sweep(isChosen: (value: T) => boolean = () => false): void {
    for (const [digest, entry] of this.#entries) {
      if (this.#isOver(entry) || isChosen(entry.value)) this.#end(digest);
    }
  }

  #isOver({ madeAt, usedAt }: Entry<T>): boolean {
    const { idleMs, lifeMs } = this.#limits;
    return this.#now() >= Math.min(madeAt + lifeMs, usedAt + idleMs);
  }

  #end(digest: string): void {
    const entry = this.#entries.get(digest);
    if (this.#entries.delete(digest)) this.#limits.onEnd?.(entry!.value);
  }
}

const digestOf = (secret: string): string => hash("sha256", secret, "base64");
