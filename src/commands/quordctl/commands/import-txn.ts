import { EXIT, Exit } from "../../../common/command-line/index.ts";
import { ruleOfRefusal } from "../../../wire/policy/index.ts";
import { type api, CODE, type Init } from "../../../wire/proto/index.ts";
import {
  type Client,
  Deadline,
  describeError,
  kv,
  StatusError,
} from "../../../client/core/index.ts";
import { TxnOverLimit } from "../../../client/recipes/index.ts";
import { commitImport, type Plan } from "../../../client/transfer/index.ts";
import type { Ctl } from "../ctl.ts";
import { commandDeadline } from "../define.ts";

/** Codes with which a server says that it has not applied a request. */
const REFUSALS: ReadonlySet<number> = new Set([
  CODE.invalidArgument,
  CODE.permissionDenied,
  CODE.unauthenticated,
]);

/**
 * Applies the plan in one transaction, and returns the new revision, or undefined if the keys have
 * changed since the plan was made. If the call fails, it throws `Exit` with a message that says
 * whether the import may have been applied.
 */
export async function commit(ctl: Ctl, client: Client, plan: Plan): Promise<number | undefined> {
  let deadline = Deadline.never;
  const send = async (request: Init<api.TxnRequest>) =>
    client.call(kv.txn, request, { deadline: (deadline = await commandDeadline(ctl)) });
  try {
    return await commitImport(send, plan);
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    throw new Exit(EXIT.error, explain(error, describeError(error, deadline)));
  }
}

function explain(error: StatusError, reason: string): string {
  if (error instanceof TxnOverLimit) {
    const advice = error.limit === "bytes" ? ", or split the file" : "";
    return `nothing was imported: ${error.message}${advice}`;
  }
  if (ruleOfRefusal(error.message)) return `nothing was imported: ${error.message}`;
  if (REFUSALS.has(error.code)) return `nothing was imported: ${reason}`;
  return `all or nothing was imported, and it is safe to repeat the command: ${reason}`;
}
