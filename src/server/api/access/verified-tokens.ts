import type { Failure, Identity } from "../../../wire/proto/index.ts";
import type { FairQueue, Requester } from "../load/fair-queue.ts";
import type { SignedTokenPort, VerifiedToken } from "./ports.ts";

/** Tokens that are remembered. At the bound the oldest is forgotten, and verified again later. */
const TOKENS_MAX = 10_000;

/** A cache of signed tokens whose signature was checked: a check costs more than a whole put. */
export class VerifiedTokens {
  readonly #port: SignedTokenPort;
  readonly #queue: FairQueue;
  readonly #byText = new Map<string, VerifiedToken>();

  constructor(port: SignedTokenPort, queue: FairQueue) {
    this.#port = port;
    this.#queue = queue;
  }

  /**
   * The user of a token. Undefined unless `verify` has accepted the token, and it is still valid.
   */
  identityOf(token: string): Identity | undefined {
    const verified = this.#byText.get(token);
    return verified?.isValid() ? verified.identity : undefined;
  }

  /**
   * Checks a token, so that `identityOf` can answer. Resolves to undefined whether or not the token
   * is valid, and to a failure only if the queue has refused to run the check.
   */
  verify(token: string, call: Requester): Promise<Failure | undefined> {
    return this.#queue.run(call, async () => {
      // Many calls may have waited with the same token.
      if (this.identityOf(token) !== undefined) return undefined;
      const verified = await this.#port.verify(token);
      this.#byText.delete(token);
      if (verified !== undefined) this.#byText.set(token, verified);
      this.#forgetOldest();
      return undefined;
    });
  }

  #forgetOldest(): void {
    for (const [text, verified] of this.#byText) {
      if (verified.isValid() && this.#byText.size <= TOKENS_MAX) return;
      this.#byText.delete(text);
    }
  }
}
