/**
 * The messages of a failed rollback. `refuse` says that nothing was written, and `explain` is for a
 * write that may have been applied. Both throw `Exit` for a `StatusError`, and rethrow other
 * errors.
 */
import { EXIT, Exit } from "../../../common/command-line/index.ts";
import { CODE } from "../../../wire/proto/index.ts";
import { describeError, StatusError, wasRefused, wasRejected } from "../../../client/core/index.ts";
import { IN_A_BACKUP } from "../points.ts";

/**
 * Codes that prove that the rollback was not applied. The code for a full database is not among
 * them: the write may have been applied before that error.
 */
const REFUSALS: ReadonlySet<number> = new Set([
  CODE.invalidArgument,
  CODE.permissionDenied,
  CODE.unauthenticated,
  CODE.aborted,
  CODE.outOfRange,
]);

const isRefusal = (error: StatusError): boolean => REFUSALS.has(error.code) || wasRejected(error);

export function refuse(error: unknown): never {
  if (!(error instanceof StatusError)) throw error;
  throw new Exit(EXIT.error, `nothing was rolled back: ${reasonOf(error)}`);
}

export function explain(error: unknown): never {
  if (!(error instanceof StatusError) || isRefusal(error) || wasRefused(error))
    return refuse(error);
  const doubt = "all or nothing was rolled back, and --dry-run with the same revision tells which";
  throw new Exit(EXIT.error, `${doubt}: ${reasonOf(error)}`);
}

export function reasonOf(error: StatusError): string {
  const reason = isRefusal(error) ? error.message : describeError(error);
  const advice = ADVICE.find(([pattern]) => pattern.test(reason))?.[1] ?? "";
  return reason.replace(/^rollback: /, "") + advice;
}

const ADVICE: readonly (readonly [reason: RegExp, advice: string])[] = [
  [/have changed meanwhile/, "; run the command again to see the new differences"],
  [/^rollback: .*more than/, "; roll back parts of the range, or add --in-parts"],
  [/trying to send message larger/, "; raise --max-request-bytes of this command"],
  [/request is too large|received message larger/, "; raise --max-request-bytes of the servers"],
  [/has been compacted/, IN_A_BACKUP],
];
