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

  /** Undefined unless the token was verified and is still valid. */
  identityOf(token: string): Identity | undefined {
    const verified = this.#byText.get(token);
    return verified?.isValid() ? verified.identity : undefined;
  }

  /** Resolves when `identityOf` knows the answer; to a failure if the check was not made. */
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
