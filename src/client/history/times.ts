import type { Point } from "../../common/points/index.ts";
import { CODE } from "../../wire/proto/index.ts";
import { history, kv, StatusError } from "../core/index.ts";
import { FutureRevision } from "./future.ts";
import { ifImplemented, type Source } from "./source.ts";

/** The revision of a point. */
export interface Moment {
  readonly revision: number;
  /** When the revision was written; 0 if that is unknown, or the point was no time. */
  readonly timeMs: number;
  /** Clocks have shown the point's time more than once. The revision is that of the last time. */
  readonly clockWentBack: boolean;
}

const NO_TIMES =
  "times and authors are unknown: the server is etcd, or an older quord; only revisions work";

/**
 * Asks etcd for the latest revision without the right to any key. A member may answer an empty
 * transaction from an old state, but a nested one goes through the log. It changes nothing.
 */
const LATEST = { ...kv.txn, retry: "repeatable" } as const;
const NO_KEYS = { success: [{ requestTxn: {} }] };

/** The server keeps no times and authors, or cannot tell the revision of a time. */
export class TimesUnknown extends StatusError {
  constructor(message = NO_TIMES) {
    super(CODE.failedPrecondition, message);
  }
}

/** A time is before the oldest revision that is left. */
export class BeforeHistory extends StatusError {}

/**
 * The newest revision that is not later than a point. Only a time costs a call. Rejects with
 * `TimesUnknown`, `BeforeHistory` or another `StatusError`.
 */
export async function resolvePoint(source: Source, point: Point): Promise<Moment> {
  if (point.kind === "revision") {
    return { revision: point.revision, timeMs: 0, clockWentBack: false };
  }
  const call = source.call(history.revisionAt, { timeMs: point.timeMs });
  const answer = await ifImplemented(call).catch((error: unknown) => {
    if (!(error instanceof StatusError) || error.is("notSupportedForLearner")) throw error;
    if (error.code === CODE.outOfRange) throw new BeforeHistory(error.code, error.message);
    throw error.code === CODE.failedPrecondition ? new TimesUnknown(error.message) : error;
  });
  if (answer === undefined) throw new TimesUnknown();
  const { revision, timeMs, clockWentBack } = answer;
  return { revision, timeMs, clockWentBack };
}

/** The same for a rollback, which must not write on a guess: a time has to be unambiguous. */
export async function resolveTarget(source: Source, point: Point): Promise<Moment> {
  const moment = await resolvePoint(source, point);
  if (!moment.clockWentBack) return moment;
  const advice = `it may be revision ${moment.revision} or an earlier one, so name a revision`;
  throw new TimesUnknown(`a clock went back over that time: ${advice}`);
}

/** As `resolvePoint`, but a revision gets its time, too, or rejects with `FutureRevision`. */
export async function momentOf(source: Source, point: Point): Promise<Moment> {
  if (point.kind === "time") return resolvePoint(source, point);
  const { revision } = point;
  const answer = await ifImplemented(source.call(history.times, { revisions: [revision] }));
  const { header } = answer ?? (await source.call(LATEST, NO_KEYS));
  if (revision > header!.revision) throw new FutureRevision(revision);
  return { revision, timeMs: answer?.timesMs[0] ?? 0, clockWentBack: false };
}

/** When a revision was written; 0 if that is unknown. */
export async function timeOf(source: Source, revision: number): Promise<number> {
  return (await timesOf(source, [revision]))[0]!;
}

/** The same for up to 10,000 revisions, in one call. */
export async function timesOf(source: Source, revisions: number[]): Promise<number[]> {
  const answer = await ifImplemented(source.call(history.times, { revisions }));
  return revisions.map((_, at) => answer?.timesMs[at] ?? 0);
}
