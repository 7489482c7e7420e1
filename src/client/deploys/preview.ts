/**
 * Asks whether the cluster would take the writes of a deployment, and changes nothing. quord has a
 * dry run, which knows the policies. etcd has none, but checks the size, the operations and the
 * permissions of a transaction whose comparison is false. quord's policies check that one too.
 */
import { EMPTY_BYTES, isProgressRecord } from "../../common/base/index.ts";
import { ifForbidden, type StatusError } from "../core/index.ts";
import { dryRun } from "../history/index.ts";
import { commitSteps, type SendTxn, TxnOverLimit } from "../recipes/index.ts";
import { encodeStage, recordKeyOf, type Stage, type GuardedFile } from "../rollouts/index.ts";
import type { Calls } from "./calls.ts";
import { eachPart, sizeOf, tooLarge } from "./split.ts";
import type { Subject } from "./subject.ts";
import {
  closingSteps,
  hasRevision,
  hasValue,
  keyPartSteps,
  openingSteps,
  putRecord,
  type Step,
  valuePartSteps,
  withoutValue,
} from "./transactions.ts";

/** Covers the comparisons and the token of a part, which have the stage's name in their keys. */
const PART_OVERHEAD = { bytes: 256, names: 5 };

/**
 * Why the cluster would refuse the stage, its `largest` record, or the change at its end. Rejects
 * with `StatusError` in an outage, and with `Refused` for what no part could take.
 */
export function previewWrites(
  calls: Calls,
  subject: Subject,
  largest: Stage,
): Promise<StatusError | undefined> {
  return preview(calls, async (ask) => {
    await (subject.stage.parts ? previewParts : previewWhole)(calls, ask, subject);
    // Each later write has the record twice: as it was, and as it will be.
    const sameRecord = hasValue(recordKeyOf(largest.name), encodeStage(largest));
    const guards = [never(largest), sameRecord];
    await commitSteps(calls.send, [putRecord(largest)], guards).catch((error: unknown) => {
      throw largest.parts ? tooLarge(error) : error;
    });
  });
}

/** The error with which quord's dry run refuses the transactions that `change` sends to `ask`. */
export function preview(
  { client, limits }: Calls,
  change: (ask: SendTxn) => Promise<unknown>,
): Promise<StatusError | undefined> {
  return dryRun({ call: (method, request) => client.call(method, request, limits()) }, change);
}

async function previewWhole({ send }: Calls, ask: SendTxn, subject: Subject): Promise<void> {
  const { stage, files, isOpen } = subject;
  // The keys' policies also answer a user who only reads. The next question is then denied.
  if (!isOpen) await commitSteps(ask, openingSteps(subject)).catch(ifForbidden);
  await commitSteps(ask, closingSteps(subject));
  if (!isOpen) await trySize(send, stage, openingSteps({ stage, files: files.map(withZeros) }));
  await commitSteps(send, closingSteps(subject).map(withoutValue), [never(stage)]);
}

async function previewParts({ send }: Calls, ask: SendTxn, subject: Subject): Promise<void> {
  const { stage, isOpen } = subject;
  const files = subject.files.filter(({ key }) => !isProgressRecord(key));
  const keySteps = (part: readonly GuardedFile[]): Step[] =>
    keyPartSteps(stage, part, Number.MAX_SAFE_INTEGER);
  const puts = isOpen ? [] : files.filter(({ isDelete }) => !isDelete);
  await eachPart(puts, (part) => commitSteps(ask, valuePartSteps(stage, part))).catch(ifForbidden);
  await eachPart(files, (part) => commitSteps(ask, keySteps(part)));
  // The largest file must fit with all that its part has besides, or the keys would stay mixed.
  for (const file of files.toSorted((a, b) => sizeOf(b) - sizeOf(a)).slice(0, 1)) {
    const overhead = PART_OVERHEAD.bytes + PART_OVERHEAD.names * Buffer.byteLength(file.key);
    const padded = { ...file, staged: new Uint8Array((file.staged?.length ?? 0) + overhead) };
    const rest = keySteps([{ ...file, staged: EMPTY_BYTES }]);
    const steps = [...valuePartSteps(stage, [padded]), ...rest];
    await trySize(send, stage, steps).catch((error: unknown) => {
      throw tooLarge(error, file.key);
    });
  }
  const check = (part: readonly GuardedFile[]) =>
    commitSteps(send, keySteps(part).map(withoutValue), [never(stage)]);
  await eachPart(files, check);
}

/** Rejects only with `TxnOverLimit`. Any other refusal may be about the made-up values. */
async function trySize(send: SendTxn, stage: Stage, steps: readonly Step[]): Promise<void> {
  await commitSteps(send, steps, [never(stage)]).catch((error: unknown) => {
    if (error instanceof TxnOverLimit) throw error;
  });
}

/** A transaction that is not applied still goes into the members' logs, so it gets no secret. */
function withZeros(file: GuardedFile): GuardedFile {
  return { ...file, staged: file.staged && new Uint8Array(file.staged.length) };
}

const never = ({ name }: Stage): ReturnType<typeof hasRevision> =>
  hasRevision(recordKeyOf(name), -1);
