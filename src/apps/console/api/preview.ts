import { kv } from "../../../client/core/index.ts";
import { dryRun, sourceOf } from "../../../client/history/index.ts";
import type { SendTxn } from "../../../client/recipes/index.ts";
import { Problem } from "../../../server/http-api/index.ts";
import type { JobRequest } from "./request.ts";
import type { Admission } from "./value-types.ts";

/** The `send` with which a handler really writes. */
export function senderOf({ client, context }: JobRequest): SendTxn {
  return (txn) => client.call(kv.txn, txn, context);
}

/** A handler that says whether `write` would be refused. `write` must only write through `send`. */
export function previewOf<Request extends JobRequest>(
  write: (request: Request, send: SendTxn) => Promise<unknown>,
): (request: Request) => Promise<Admission> {
  return async (request) => {
    const source = sourceOf(request.client, () => request.context);
    try {
      return { refusal: (await dryRun(source, (send) => write(request, send)))?.message };
    } catch (error) {
      if (error instanceof Problem) return { refusal: error.message };
      throw error;
    }
  };
}
