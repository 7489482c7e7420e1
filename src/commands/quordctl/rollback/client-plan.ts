/**
 * A rollback that quordctl plans itself, and not a member: from a backup, in parts, or of
 * keys with a lease.
 */
import {
  EXIT,
  Exit,
  type FlagValues,
  type Invocation,
} from "../../../common/command-line/index.ts";
import type { Point } from "../../../common/points/index.ts";
import type { api, KeyRange } from "../../../wire/proto/index.ts";
import {
  type Client,
  kv,
  type Read,
  type Source,
  StatusError,
} from "../../../client/core/index.ts";
import { TxnOverLimit } from "../../../client/recipes/index.ts";
import { dryRun, resolveTarget } from "../../../client/history/index.ts";
import {
  ChangeFile,
  checkRights,
  commitAtOnce,
  commitInParts,
  deletesTooMany,
  mayBeAtomic,
  planRollback,
  previewInParts,
  type RollbackPlan,
} from "../../../client/transfer/index.ts";
import type { Catalog } from "../../../storage/archive/index.ts";
import { backupReader, globalFlags, Utl } from "../../quordutl/index.ts";
import type { Ctl } from "../ctl.ts";
import { historyOf, revisionOf } from "../points.ts";
import type { BACKUP_FLAGS } from "./backup-flags.ts";
import { refuseOtherCluster, refuseOtherHistory } from "./backup-origin.ts";
import type { Dialogue, Outcome, Preview } from "./dialogue.ts";
import { explain, reasonOf, refuse } from "./failures.ts";

type Flags = FlagValues<typeof BACKUP_FLAGS> & {
  readonly to: string;
  readonly "in-parts": boolean;
  readonly "skip-leased": boolean;
};

interface Query {
  readonly range: KeyRange;
  readonly flags: Flags;
  /** The point in the cluster's history; undefined for a rollback from a backup. */
  readonly point: Point | undefined;
}

interface Planned {
  readonly plan: RollbackPlan;
  readonly preview: Preview;
  /** The flags that name this state again. "15m ago" or "latest" would mean another one later. */
  readonly target: string;
}

const TOO_LARGE = "the differences or the range are too large for one transaction";
const IN_PARTS = "add --in-parts to write many, between which programs see old and new keys";

/**
 * Compares, shows the differences, asks, and writes. Throws `Exit` if the rollback fails, or if it
 * had to leave out keys that changed meanwhile.
 */
export async function planAndRollBack(
  invocation: Invocation<Ctl>,
  { range, flags, point }: Query,
  dialogue: Dialogue,
  client: Client,
): Promise<void> {
  const { context: ctl } = invocation;
  const source = historyOf(ctl, client);
  const to = point && (await revisionOf(ctl, client, point, range, resolveTarget));
  // A replay may take minutes, so a wrong endpoint, password or range is refused before it.
  const { header } = await source.call(kv.range, { ...range, countOnly: true }).catch(refuse);
  const file = new ChangeFile();
  try {
    const planned =
      to === undefined
        ? await compareWithBackup(invocation, source, { range, flags, file, header })
        : await compareWithHistory(source, { range, flags, to, file });
    const { plan, preview } = planned;
    const isAtomic = mayBeAtomic(plan);
    const goesOn = await dialogue.show(preview, plan.writes());
    // Looking for keys below this one may take another replay, so the hint is given unchecked.
    await dialogue.hint(preview, { range, finds: async () => true });
    const differs = preview.added + preview.changed + preview.deleted > 0;
    if (goesOn && !isAtomic && !flags["in-parts"])
      throw new Exit(EXIT.error, `nothing was rolled back: ${TOO_LARGE}; ${IN_PARTS}`);
    if (differs) await dialogue.showRefusal(() => refusalOf(ctl, source, plan, flags));
    if (!goesOn) return;
    await dialogue.confirm(preview, to === undefined ? " of the backup" : "");
    const whole = isAtomic ? await writeAtOnce(source, plan, flags) : undefined;
    const done: Outcome = whole ?? (await writeInParts(ctl, source, planned));
    await dialogue.finish(preview, done);
    if (done.kept?.length) {
      const advice = "run the command again to see their differences";
      throw new Exit(EXIT.error, `keys that were changed meanwhile are not rolled back; ${advice}`);
    }
  } finally {
    await file.close();
  }
}

async function compareWithHistory(
  source: Source,
  { range, flags, to, file }: { range: KeyRange; flags: Flags; to: number; file: ChangeFile },
): Promise<Planned> {
  const readWanted: Read = (request) => source.call(kv.range, { ...request, revision: to });
  const skipsLeased = flags["skip-leased"];
  const plan = await planRollback(source, { range, readWanted, file, skipsLeased }).catch(refuse);
  const preview = { ...plan.tally.counts, to, seen: plan.header.revision };
  return { plan, preview, target: `--to ${to}` };
}

/**
 * Compares the backup with the cluster. The backup is closed before the user is asked to confirm,
 * so that its replay is not held open during that wait.
 */
async function compareWithBackup(
  { argv, context: ctl }: Invocation<Ctl>,
  source: Source,
  query: { range: KeyRange; flags: Flags; file: ChangeFile; header: api.ResponseHeader },
): Promise<Planned> {
  const { range, flags, file, header } = query;
  const { withPastState } = await backupReader();
  const settings = { timeout: globalFlags.timeout.fallback, "write-out": ctl.format };
  const context = new Utl(settings, ctl.io, ctl.env);
  const invocation = { args: [flags["from-backup"]], argv, context };
  const isNamed = flags["cluster-id"] !== "";
  const check = (catalog: Catalog): void => {
    if (!isNamed) refuseOtherCluster(catalog, header);
  };
  return withPastState(invocation, { ...flags, at: flags.to }, check, async (past) => {
    ctl.err(`The backup has ${past.text}\n`);
    const read: Read = (request) => source.call(kv.range, request);
    if (!isNamed) await refuseOtherHistory(read, past, range).catch(refuse);
    const wanted = { range, readWanted: past.read, file, skipsLeased: flags["skip-leased"] };
    const plan = await planRollback(source, wanted).catch(refuse);
    const preview = { ...plan.tally.counts, to: past.revision, seen: plan.header.revision };
    return { plan, preview, target: `--to ${past.revision} --timeline ${past.timeline}` };
  });
}

/**
 * The error that `writeAtOnce`, and then `writeInParts`, would meet. A size that needs `--in-parts`
 * is only a warning, because the dry run is how a person or a script learns of that need.
 */
async function refusalOf(
  ctl: Ctl,
  source: Source,
  plan: RollbackPlan,
  flags: Flags,
): Promise<StatusError | undefined> {
  const refusal = mayBeAtomic(plan)
    ? await dryRun(source, (send) => commitAtOnce(source, plan, send))
    : new TxnOverLimit("bytes", TOO_LARGE);
  if (refusal === undefined || !needsParts(refusal)) return refusal;
  if (flags["in-parts"]) return previewInParts(source, plan);
  if (deletesTooMany(refusal))
    return new StatusError(refusal.code, `${refusal.message}; ${IN_PARTS}`);
  ctl.err(`Warning: the rollback would be refused: ${refusal.message}; ${IN_PARTS}\n`);
  return undefined;
}

/**
 * Writes the rollback as one transaction. With `--in-parts`, resolves to undefined if the
 * transaction is refused for its size or for a concurrent change in the range. Without that
 * fallback, a key that changes often would for ever block the last writes of an interrupted
 * rollback.
 */
function writeAtOnce(
  source: Source,
  plan: RollbackPlan,
  flags: Flags,
): Promise<Outcome | undefined> {
  return commitAtOnce(source, plan).catch((error: unknown) => {
    if (!(error instanceof StatusError)) throw error;
    if (flags["in-parts"] && (error.is("rollbackConflict") || needsParts(error))) return undefined;
    if (!needsParts(error)) return explain(error);
    throw new Exit(EXIT.error, `nothing was rolled back: ${error.message}; or ${IN_PARTS}`);
  });
}

function needsParts(error: StatusError): boolean {
  return error instanceof TxnOverLimit || deletesTooMany(error);
}

async function writeInParts(ctl: Ctl, source: Source, planned: Planned): Promise<Outcome> {
  const { plan, preview, target } = planned;
  await checkRights(source, plan).catch(refuse);
  const again = `run the command again with ${target}`;
  const start = `Writing in parts after revision ${preview.seen}`;
  ctl.err(`${start}. To go on after an interruption, ${again}\n`);
  const total = preview.added + preview.changed + preview.deleted;
  const progress = ctl.progress("writing keys", total, String);
  const counts = { added: 0, changed: 0, deleted: 0 };
  const kept: Uint8Array[] = [];
  let revision = preview.seen;
  let done = 0;
  try {
    for await (const { kind, key, revision: after } of commitInParts(source, plan)) {
      if (kind === "skipped" || kind === "kept") kept.push(key);
      else counts[kind]++;
      revision = Math.max(revision, after);
      progress.update(++done);
    }
    return { ...counts, skipped: preview.skipped, kept, revision };
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    const stopped = `the rollback has stopped after ${done} of ${total} keys`;
    throw new Exit(EXIT.error, `${stopped}: ${reasonOf(error)}; to go on, ${again}`);
  } finally {
    progress.clear();
  }
}
