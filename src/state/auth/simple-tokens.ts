/**
 * The most tokens that one user can have, beside those of open streams. At this bound, a further
 * log-in revokes that user's least recently used token.
 */
export const TOKENS_PER_USER_MAX = 50_000;

/** A token in use moves to the end of its user's list at most this often. */
const REORDER_MS = 1000;

/** The most expired tokens that one call of `expire` removes. */
const EXPIRED_MAX = 2000;

interface Token {
  readonly text: string;
  readonly user: string;
  usedAt: number;
  movedAt: number;
}

export interface TokenOptions {
  /** A token expires when this member has not seen it for this long. */
  readonly tokenTtlMs: number;
  /** Monotonic milliseconds. */
  readonly clock: () => number;
}

/**
 * Tokens such as `sssvIpwfnLAcWAQH.7`: random letters from a log entry, and the index before that
 * entry. Every member learns each token by applying the entry, and keeps it in memory only.
 * Source: etcd `server/auth/simple_token.go`.
 */
export class SimpleTokens {
  readonly #options: TokenOptions;
  readonly #byText = new Map<string, Token>();
  /** Each set begins with the token that was unused for the longest. */
  readonly #byUser = new Map<string, Set<Token>>();
  /** The number of holders of each held token. These tokens are not in `#byUser`. */
  readonly #held = new Map<Token, number>();

  constructor(options: TokenOptions) {
    this.#options = options;
  }

  /**
   * The index of the log entry that a token claims to come from: the number in the token plus one.
   * 0 if the text does not have the form of a token.
   */
  entryOf(text: string): number {
    return Number(/^[a-zA-Z]+\.(\d+)$/.exec(text)?.[1] ?? -1) + 1;
  }

  /** Makes the token of the log entry with this index, and returns its text. */
  assign(user: string, letters: string, index: number): string {
    const token = { text: `${letters}.${index - 1}`, user, usedAt: 0, movedAt: 0 };
    this.#byText.set(token.text, token);
    this.#list(token);
    return token.text;
  }

  /**
   * The user of a token; undefined if the token is unknown or has expired. Each use of a valid
   * token restarts its time to live.
   */
  use(text: string): string | undefined {
    const token = this.#byText.get(text);
    if (token === undefined || this.#held.has(token)) return token?.user;
    const now = this.#options.clock();
    if (this.#isExpired(token, now)) return undefined;
    token.usedAt = now;
    if (now - token.movedAt >= REORDER_MS) {
      const tokens = this.#byUser.get(token.user)!;
      tokens.delete(token);
      tokens.add(token);
      token.movedAt = now;
    }
    return token.user;
  }

  /**
   * Keeps a token from expiring until the returned function is called, which must happen once.
   * Undefined if the token is not valid. etcd has no such thing. Invariant: a hold gives nothing
   * that regular calls of `use` would not, so it neither revives a token nor outlasts `revoke`.
   */
  hold(text: string): (() => void) | undefined {
    if (this.use(text) === undefined) return undefined;
    const token = this.#byText.get(text)!;
    const holders = this.#held.get(token) ?? 0;
    if (holders === 0) this.#unlist(token);
    this.#held.set(token, holders + 1);
    return () => this.#release(token);
  }

  /** Ends all tokens of the users for whom `isMeant` returns true. */
  revoke(isMeant: (user: string) => boolean): void {
    for (const [user, tokens] of this.#byUser) {
      if (!isMeant(user)) continue;
      for (const { text } of tokens) this.#byText.delete(text);
      this.#byUser.delete(user);
    }
    for (const token of this.#held.keys()) {
      if (!isMeant(token.user)) continue;
      this.#byText.delete(token.text);
      this.#held.delete(token);
    }
  }

  /** Frees the memory of expired tokens. Call at intervals. */
  expire(): void {
    const now = this.#options.clock();
    let left = EXPIRED_MAX;
    for (const tokens of this.#byUser.values()) {
      for (const token of tokens) {
        if (!this.#isExpired(token, now)) break;
        this.#remove(token);
        if (--left === 0) return;
      }
    }
  }

  #isExpired({ usedAt }: Token, now: number): boolean {
    return now - usedAt > this.#options.tokenTtlMs;
  }

  #release(token: Token): void {
    const holders = this.#held.get(token) ?? 0;
    if (holders > 1) this.#held.set(token, holders - 1);
    else if (this.#held.delete(token)) this.#list(token);
  }

  /** Starts the token's time to live, as its user's most recently used token. */
  #list(token: Token): void {
    token.usedAt = token.movedAt = this.#options.clock();
    const tokens = this.#byUser.get(token.user) ?? new Set();
    this.#byUser.set(token.user, tokens.add(token));
    if (tokens.size > TOKENS_PER_USER_MAX) this.#remove(tokens.values().next().value!);
  }

  #unlist(token: Token): void {
    const tokens = this.#byUser.get(token.user)!;
    tokens.delete(token);
    if (tokens.size === 0) this.#byUser.delete(token.user);
  }

  #remove(token: Token): void {
    this.#unlist(token);
    this.#byText.delete(token.text);
  }
}
