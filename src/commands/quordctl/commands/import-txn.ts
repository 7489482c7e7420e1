import { formatBytes } from "../../../common/base/index.ts";
import { EXIT, Exit } from "../../../common/command-line/index.ts";
import { api, CODE, encodeMessage, type Init } from "../../../wire/proto/index.ts";
import { type Client, describeError, kv, StatusError } from "../../../client/core/index.ts";
import type { KeyChange } from "../../../client/history/index.ts";
import type { Ctl } from "../ctl.ts";
import { commandDeadline } from "../define.ts";
import type { Plan } from "./import-plan.ts";

/** Codes with which a server says that it has not applied a request. */
const REFUSALS: ReadonlySet<number> = new Set([
  CODE.invalidArgument,
  CODE.permissionDenied,
  CODE.unauthenticated,
]);

type Operation = Init<api.RequestOp>;
/** An operation, or a key that must still exist. */
type Step = Operation | Uint8Array;

/**
 * Makes all changes in one revision, and returns it. Undefined if others have written first:
 * then nothing was changed, and a new plan is needed. Throws `Exit`.
 *
 * The comparison of the range sees every put since the plan, but no delete. So each key of the
 * file is checked too: by its put, which keeps its lease, or else by a comparison of its own.
 */
export async function commit(ctl: Ctl, client: Client, plan: Plan): Promise<number | undefined> {
  const { MOD: target } = api.COMPARE_TARGET;
  const { LESS: result } = api.COMPARE_RESULT;
  const noPuts = { ...plan.range, target, result, modRevision: plan.revision + 1 };
  const steps = [...plan.unchanged, ...plan.changes.map(operationOf)];
  const shapes = shapesFor(steps.length);
  for (const { width } of shapes) {
    const { compare = [], ...branches } = nested(steps, width);
    const request = { compare: [noPuts, ...compare], ...branches };
    const deadline = await commandDeadline(ctl);
    try {
      const answer = await client.call(kv.txn, request, { deadline });
      return answer.succeeded ? answer.header!.revision : undefined;
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      if (error.is("keyNotFound") || error.is("futureRev")) return undefined;
      if (error.is("tooManyOps")) continue;
      throw new Exit(EXIT.error, explain(error, describeError(error, deadline), request));
    }
  }
  const need = `--max-txn-ops=${shapes.at(-1)!.opsMax} or more on the servers`;
  const what = `one transaction of ${steps.length} keys`;
  throw new Exit(EXIT.error, `nothing was imported: ${what} needs ${need}`);
}

function operationOf({ before, after }: KeyChange): Operation {
  if (after === undefined) return { requestDeleteRange: { key: before!.key } };
  return { requestPut: { key: after.key, value: after.value, ignoreLease: before !== undefined } };
}

interface Shape {
  /** The steps of one transaction, on any level. */
  readonly width: number;
  /** The lowest `--max-txn-ops` that takes this shape. */
  readonly opsMax: number;
}

/**
 * Ever deeper ways to nest so many steps. etcd bounds the sum of the widths on the way to an
 * operation, so its default of 128 takes 64 × 64 operations in two levels, and 42³ in three. No
 * call tells a server's bound. A refused transaction has done nothing, so each is tried in turn.
 */
function shapesFor(count: number): Shape[] {
  const shapes: Shape[] = [{ width: count, opsMax: count }];
  for (let levels = 2; 2 ** levels <= count; levels++) {
    let width = 2;
    while (width ** levels < count) width++;
    const opsMax = width * (levels - 1) + Math.ceil(count / width ** (levels - 1));
    if (opsMax < shapes.at(-1)!.opsMax) shapes.push({ width, opsMax });
  }
  return shapes;
}

function nested(steps: readonly Step[], width: number): Init<api.TxnRequest> {
  if (steps.length <= width) return transactionOf(steps);
  const groups = Array.from({ length: Math.ceil(steps.length / width) }, (_, i) => ({
    requestTxn: transactionOf(steps.slice(i * width, (i + 1) * width)),
  }));
  return nested(groups, width);
}

function transactionOf(steps: readonly Step[]): Init<api.TxnRequest> {
  const { VERSION: target } = api.COMPARE_TARGET;
  const { GREATER: result } = api.COMPARE_RESULT;
  const keys = steps.filter((step) => step instanceof Uint8Array);
  // A false comparison stops only its own transaction. An error stops those around it too.
  const readFuture = { requestRange: { key: keys[0]!, revision: Number.MAX_SAFE_INTEGER } };
  return {
    compare: keys.map((key) => ({ key, target, result, version: 0 })),
    success: steps.filter((step): step is Operation => !(step instanceof Uint8Array)),
    failure: keys.length > 0 ? [readFuture] : [],
  };
}

function explain(error: StatusError, reason: string, request: Init<api.TxnRequest>): string {
  const isOverGrpc = error.code === CODE.resourceExhausted && / larger than max/.test(reason);
  if (error.is("requestTooLarge") || isOverGrpc) {
    const size = formatBytes(encodeMessage(api.TxnRequest, request).length);
    const whose = /trying to send/.test(reason)
      ? "this command, and of the servers,"
      : "the servers";
    const advice = `raise --max-request-bytes of ${whose} or split the file`;
    return `nothing was imported: one transaction of ${size} is too large: ${advice}`;
  }
  if (REFUSALS.has(error.code)) return `nothing was imported: ${reason}`;
  return `all or nothing was imported, and it is safe to repeat the command: ${reason}`;
}
