import { EXIT, Exit } from "../../../common/command-line/index.ts";
import { type api, CODE, type Init } from "../../../wire/proto/index.ts";
import {
  type Client,
  Deadline,
  describeError,
  kv,
  StatusError,
  wasRejected,
} from "../../../client/core/index.ts";
import { TxnOverLimit } from "../../../client/recipes/index.ts";
import { dryRun } from "../../../client/history/index.ts";
import { commitImport, deletesTooMany, type Plan } from "../../../client/transfer/index.ts";
import type { Ctl } from "../ctl.ts";
import { commandDeadline } from "../define.ts";
import { historyOf } from "../points.ts";
import { failDryRun } from "../rollback/dry-run.ts";

/** Codes with which a server says that it has not applied a request. */
const REFUSALS: ReadonlySet<number> = new Set([
  CODE.invalidArgument,
  CODE.permissionDenied,
  CODE.unauthenticated,
]);

const PRUNE_IN_PARTS =
  "import without --prune, and del each key that --prune --dry-run then lists; " +
  "to undo an import, use rollback with --in-parts";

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

/** Writes nothing, and throws `Exit` if `commit` would be refused, or if no member answers. */
export async function preview(ctl: Ctl, client: Client, plan: Plan): Promise<void> {
  if (plan.changes.length === 0) return;
  const asked = dryRun(historyOf(ctl, client), (send) => commitImport(send, plan));
  const refusal = await asked.catch((error: unknown) => {
    throw new Exit(
      EXIT.error,
      `cannot tell whether the import would pass: ${describeError(error)}`,
    );
  });
  if (refusal) failDryRun(ctl, refusal, `the import would be refused: ${withAdvice(refusal)}`);
}

function explain(error: StatusError, reason: string): string {
  if (error instanceof TxnOverLimit || wasRejected(error))
    return `nothing was imported: ${withAdvice(error)}`;
  if (REFUSALS.has(error.code)) return `nothing was imported: ${reason}`;
  return `all or nothing was imported, and it is safe to repeat the command: ${reason}`;
}

/** With `--prune`, each part of a split file would delete the keys of the others. */
function withAdvice(error: StatusError): string {
  if (deletesTooMany(error)) return `${error.message}; ${PRUNE_IN_PARTS}`;
  const isTooLarge = error instanceof TxnOverLimit && error.limit === "bytes";
  return error.message + (isTooLarge ? ", or split the file and import it without --prune" : "");
}
