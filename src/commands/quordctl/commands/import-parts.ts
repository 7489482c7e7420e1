/** `import --in-parts`. It stores no progress: a second run finds only what still differs. */
import { quoteBytes } from "../../../common/base/index.ts";
import { EXIT, Exit } from "../../../common/command-line/index.ts";
import { type Client, type Source, StatusError } from "../../../client/core/index.ts";
import {
  checkRights,
  commitInParts,
  type ImportQuery,
  PartsPlan,
  previewInParts,
} from "../../../client/transfer/index.ts";
import type { Ctl } from "../ctl.ts";
import { historyOf } from "../points.ts";
import { reasonOf } from "../rollback/failures.ts";
import { show } from "./import-output.ts";
import { judgeDryRun } from "./import-txn.ts";
import { reader } from "./stored-keys.ts";

const REPEAT = "repeat the command to write the rest";

/** Throws `Exit`, with a message that says how far the import has come. */
export async function importInParts(
  ctl: Ctl,
  client: Client,
  query: ImportQuery,
  { isDryRun, keysOnly }: { isDryRun: boolean; keysOnly: boolean },
): Promise<void> {
  const source = historyOf(ctl, client);
  const plan = new PartsPlan();
  try {
    await plan.compare(reader(ctl, client), query).catch(refuse);
    const report = { changes: plan.writes(), counts: plan.counts, leased: plan.leased };
    if (isDryRun) {
      await show(ctl, report, "Dry run", { keysOnly });
      return await judgeDryRun(ctl, previewInParts(source, plan), reasonOf);
    }
    const revision = await writeParts(ctl, source, plan);
    const title = revision === undefined ? "Nothing to do" : `Revision ${revision}`;
    await show(ctl, report, title, { keysOnly });
  } finally {
    await plan.close();
  }
}

/**
 * Makes the puts, and only if all of them were made, the deletes. Returns the last revision, or
 * undefined for a plan without changes. Throws `Exit`.
 */
export async function writeParts(
  ctl: Pick<Ctl, "err" | "progress">,
  source: Source,
  plan: PartsPlan,
): Promise<number | undefined> {
  const total = plan.counts.added + plan.counts.changed + plan.counts.deleted;
  if (total === 0) return undefined;
  await checkRights(source, plan).catch(refuse);
  ctl.err(`Writing in parts, which is not atomic. After an interruption, ${REPEAT}.\n`);
  const progress = ctl.progress("writing keys", total, String);
  let revision = 0;
  let done = 0;
  const stopped = (reason: string): Exit =>
    new Exit(
      EXIT.error,
      `the import has stopped after ${done} of ${total} changes: ${reason}; ${REPEAT}`,
    );
  try {
    for (const changes of [plan.puts, plan.deletes]) {
      let missed: Uint8Array | undefined;
      for await (const outcome of commitInParts(source, changes)) {
        if (outcome.kind === "kept" || outcome.kind === "skipped") missed ??= outcome.key;
        else progress.update(++done);
        revision = Math.max(revision, outcome.revision);
      }
      if (missed) throw stopped(`keys such as ${quoteBytes(missed)} have changed meanwhile`);
    }
    return revision;
  } catch (error) {
    throw error instanceof StatusError ? stopped(reasonOf(error)) : error;
  } finally {
    progress.clear();
  }
}

function refuse(error: unknown): never {
  if (!(error instanceof StatusError)) throw error;
  throw new Exit(EXIT.error, `nothing was imported: ${reasonOf(error)}`);
}
