/** Resolves the revisions and times that arguments name, and words the errors about them. */
import { EXIT, Exit } from "../../common/command-line/index.ts";
import { describeTime, formatTime, type Point, shownZone } from "../../common/points/index.ts";
import { type Client, Deadline, describeError, StatusError } from "../../client/core/index.ts";
import {
  BeforeHistory,
  FutureRevision,
  resolvePoint,
  type Source,
  sourceOf,
  TimesUnknown,
} from "../../client/history/index.ts";
import type { Ctl } from "./ctl.ts";

/** Advice that is appended to the message of an error that a compaction has caused. */
export const IN_A_BACKUP =
  '; a backup may have it: see "quordutl backup history", "quordutl backup get" and ' +
  '"quordctl rollback --from-backup"';

/** Access to the cluster's history, in which each call gets its own `--command-timeout`. */
export function historyOf(ctl: Ctl, client: Client): Source {
  return sourceOf(client, () => ({ deadline: Deadline.in(ctl.flags["command-timeout"]) }));
}

/**
 * The revision that `point` names. For a time, it asks the cluster, and prints on standard error
 * which revision the time means. Throws `Exit` if that revision cannot be found.
 */
export async function revisionOf(
  ctl: Ctl,
  client: Client,
  point: Point,
  resolve = resolvePoint,
): Promise<number> {
  if (point.kind === "revision") return point.revision;
  const { zone = shownZone() } = point;
  const asked = describeTime(point.timeMs, zone);
  try {
    const { revision, timeMs, clockWentBack } = await resolve(historyOf(ctl, client), point);
    const written = timeMs > 0 ? `, written ${formatTime(timeMs, zone)}` : "";
    ctl.err(`${asked} is revision ${revision}${written}\n`);
    if (clockWentBack) {
      ctl.err("Warning: a clock went back over that time, so an earlier revision had it, too.\n");
    }
    return revision;
  } catch (error) {
    throw new Exit(EXIT.error, `cannot find the revision of ${asked}: ${reasonOf(error)}`);
  }
}

/**
 * The text of an error, with the advice to look in a backup if the history is compacted or does not
 * reach back far enough. Errors about times are already sentences, and get no gRPC code.
 */
export function reasonOf(error: unknown): string {
  if (error instanceof BeforeHistory) return error.message + IN_A_BACKUP;
  if (error instanceof TimesUnknown || error instanceof FutureRevision) return error.message;
  const isCompacted = error instanceof StatusError && error.is("compacted");
  return describeError(error) + (isCompacted ? IN_A_BACKUP : "");
}
