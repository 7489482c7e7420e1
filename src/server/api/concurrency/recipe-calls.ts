import type { ServerCall } from "../../../wire/grpc/index.ts";
import {
  encodeMessage,
  type Failure,
  fail,
  type Init,
  type Schema,
} from "../../../wire/proto/index.ts";
import type { HandlerContext } from "../context.ts";
import { LocalClient, Refused } from "./local-client.ts";

/**
 * The most calls of locks and elections that may be open at a time. Any further call gets "too many
 * requests".
 */
const CALLS_MAX = 100_000;

/** Calls of locks and elections that have not ended. */
export class RecipeCalls {
  readonly #clients = new Set<LocalClient>();

  /** Serves a call. `work` replies, or throws `Refused`. */
  serve(
    context: HandlerContext,
    call: ServerCall,
    work: (client: LocalClient) => Promise<void>,
  ): void {
    if (this.#clients.size >= CALLS_MAX) return call.end(fail("tooManyRequests"));
    const client = new LocalClient(context, call);
    this.#clients.add(client);
    const run = async () => {
      try {
        await work(client);
      } catch (error) {
        if (!(error instanceof Refused)) throw error;
        call.end(error.failure);
      } finally {
        this.#clients.delete(client);
      }
    };
    context.member.spawn(run());
  }

  /** Ends all calls, when the server stops. */
  end(failure: Failure): void {
    for (const client of this.#clients) client.end(failure);
  }
}

/** Serves a unary call of a lock or an election with the message that `recipe` resolves to. */
export function serveRecipe<R>(
  context: HandlerContext,
  call: ServerCall,
  response: Schema<R>,
  recipe: (client: LocalClient) => Promise<Init<R>>,
): void {
  context.recipeCalls.serve(context, call, async (client) => {
    try {
      call.reply(encodeMessage(response, await recipe(client)));
    } catch (error) {
      client.revokeOwnLease();
      throw error;
    }
  });
}
