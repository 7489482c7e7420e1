import type { Failure, Identity } from "../../../wire/proto/index.ts";
import type { FairQueue, Requester } from "../load/fair-queue.ts";
import { Tally } from "../shares/tally.ts";
import type { SignedTokenPort, VerifiedToken } from "./ports.ts";

/**
 * Tokens that are remembered. At the bound the user with the most tokens loses the oldest, which is
 * verified again at its next call.
 */
const TOKENS_MAX = 10_000;

/** A cache of signed tokens whose signature was checked: a check costs more than a whole put. */
export class VerifiedTokens {
  readonly #port: SignedTokenPort;
  readonly #queue: FairQueue;
  readonly #byText = new Map<string, VerifiedToken>();
  readonly #counts = new Tally<string>();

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
      this.#forget(token);
      if (verified !== undefined) {
        this.#byText.set(token, verified);
        this.#counts.add(verified.identity.user, 1);
      }
      this.#forgetOldest();
      return undefined;
    });
  }

  #forgetOldest(): void {
    for (const [text, verified] of this.#byText) {
      if (!verified.isValid()) this.#forget(text);
      else if (this.#byText.size <= TOKENS_MAX) return;
      else if (this.#counts.isAmongLargest(verified.identity.user)) this.#forget(text);
    }
  }

  #forget(text: string): void {
    const verified = this.#byText.get(text);
    if (verified !== undefined) this.#counts.add(verified.identity.user, -1);
    this.#byText.delete(text);
  }
}
