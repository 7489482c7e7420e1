import { EXIT, Exit } from "../../../common/command-line/index.ts";
import { type api, CODE, type Init } from "../../../wire/proto/index.ts";
import {
  type Client,
  Deadline,
  describeError,
  kv,
  StatusError,
} from "../../../client/core/index.ts";
import type { KeyChange } from "../../../client/history/index.ts";
import { commitGuarded, TxnOverLimit } from "../../../client/recipes/index.ts";
import type { Ctl } from "../ctl.ts";
import { commandDeadline } from "../define.ts";
import type { Plan } from "./import-plan.ts";

/** Codes with which a server says that it has not applied a request. */
const REFUSALS: ReadonlySet<number> = new Set([
  CODE.invalidArgument,
  CODE.permissionDenied,
  CODE.unauthenticated,
]);

/**
 * Makes all changes in one revision, and returns it. Undefined if others have written first:
 * then nothing was changed, and a new plan is needed. Throws `Exit`.
 *
 * A changed key needs no guard of its own: its put keeps its lease, and so fails if it is gone.
 */
export async function commit(ctl: Ctl, client: Client, plan: Plan): Promise<number | undefined> {
  const { range, revision, unchanged: present } = plan;
  const operations = plan.changes.map(operationOf);
  let deadline = Deadline.never;
  const send = async (request: Init<api.TxnRequest>) =>
    client.call(kv.txn, request, { deadline: (deadline = await commandDeadline(ctl)) });
  try {
    return await commitGuarded(send, { range, revision, present, operations });
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    throw new Exit(EXIT.error, explain(error, describeError(error, deadline)));
  }
}

function operationOf({ before, after }: KeyChange): Init<api.RequestOp> {
  if (after === undefined) return { requestDeleteRange: { key: before!.key } };
  return { requestPut: { key: after.key, value: after.value, ignoreLease: before !== undefined } };
}

function explain(error: StatusError, reason: string): string {
  if (error instanceof TxnOverLimit) {
    const advice = error.limit === "bytes" ? ", or split the file" : "";
    return `nothing was imported: ${error.message}${advice}`;
  }
  if (REFUSALS.has(error.code)) return `nothing was imported: ${reason}`;
  return `all or nothing was imported, and it is safe to repeat the command: ${reason}`;
}
