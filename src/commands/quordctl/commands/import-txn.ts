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
import { type SendTxn, TxnOverLimit } from "../../../client/recipes/index.ts";
import { dryRun } from "../../../client/history/index.ts";
import { commitImport, deletesTooMany, type Plan } from "../../../client/transfer/index.ts";
import type { Ctl } from "../ctl.ts";
import { commandDeadline } from "../define.ts";
import { historyOf } from "../points.ts";
import { failDryRun } from "../rollback/dry-run.ts";

/** Codes with which a server says that it has not applied a request. */
const REFUSALS: ReadonlySet<number> = new Set([CODE.permissionDenied, CODE.unauthenticated]);

const IN_PARTS = "--in-parts, which is not atomic";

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
    return await sendPlan(ctl, send, plan);
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    throw new Exit(EXIT.error, explain(error, describeError(error, deadline)));
  }
}

/** Writes nothing, and throws `Exit` if `commit` would be refused, or if no member answers. */
export async function preview(ctl: Ctl, client: Client, plan: Plan): Promise<void> {
  if (plan.changes.length === 0) return;
  const asked = dryRun(historyOf(ctl, client), (send) => sendPlan(ctl, send, plan));
  await judgeDryRun(ctl, asked, withAdvice);
}

/** Throws `Exit` if a dry run has met a refusal, or has got no answer. */
export async function judgeDryRun(
  ctl: Ctl,
  asked: Promise<StatusError | undefined>,
  describe: (refusal: StatusError) => string,
): Promise<void> {
  const refusal = await asked.catch((error: unknown) => {
    throw new Exit(
      EXIT.error,
      `cannot tell whether the import would pass: ${describeError(error)}`,
    );
  });
  if (refusal) failDryRun(ctl, refusal, `the import would be refused: ${describe(refusal)}`);
}

/** Refuses what cannot be sent before it is encoded, which takes many times its size in memory. */
async function sendPlan(ctl: Ctl, send: SendTxn, plan: Plan): Promise<number | undefined> {
  let bytes = 0;
  for (const { after } of plan.changes) bytes += after ? after.key.length + after.value.length : 0;
  if (bytes > ctl.sendBytesMax) throw TxnOverLimit.ofBytes(bytes, { isOwn: true });
  return commitImport(send, plan);
}

function explain(error: StatusError, reason: string): string {
  if (error.code === CODE.invalidArgument || wasRejected(error))
    return `nothing was imported: ${withAdvice(error)}`;
  if (REFUSALS.has(error.code)) return `nothing was imported: ${reason}`;
  return `all or nothing was imported, and it is safe to repeat the command: ${reason}`;
}

function withAdvice(error: StatusError): string {
  if (deletesTooMany(error)) return `${error.message}; add ${IN_PARTS}`;
  if (!(error instanceof TxnOverLimit)) return error.message;
  return `the file needs ${IN_PARTS}, or a higher limit; ${error.message}`;
}
