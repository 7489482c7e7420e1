import { hash, randomBytes } from "node:crypto";

export interface SecretLimits<T> {
  /** At the bound, the secret that was unused for longest ends. */
  readonly countMax: number;
  readonly idleMs: number;
  readonly lifeMs: number;
  /** Called once for each value, however its secret ends. */
  readonly onEnd?: (value: T) => void;
  /** The wall clock, which goes on while a laptop sleeps. */
  readonly now?: () => number;
}

interface Entry<T> {
  readonly value: T;
  readonly madeAt: number;
  readonly usedAt: number;
}

/** Values that only the holder of a random text can get, for a limited time. */
export class Secrets<T> {
  readonly #limits: SecretLimits<T>;
  readonly #now: () => number;
  /** By digest, so that the time of a look-up tells nothing. In the order of their last use. */
  readonly #entries = new Map<string, Entry<T>>();

  constructor(limits: SecretLimits<T>) {
    this.#limits = limits;
    this.#now = limits.now ?? Date.now;
  }

  /** The values, from the one that was unused for longest. */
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

  /** Counts as a use. */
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

  /** Ends the secrets whose time is over, and those of the chosen values. */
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
