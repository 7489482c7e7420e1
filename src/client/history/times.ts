import type { Point } from "../../common/points/index.ts";
import { CODE } from "../../wire/proto/index.ts";
import { history, StatusError } from "../core/index.ts";
import { ifImplemented, type Source } from "./source.ts";

/** The revision of a point. */
export interface Moment {
  readonly revision: number;
  /** When the revision was written; 0 if that is unknown, or the point was no time. */
  readonly timeMs: number;
  /** Clocks have shown the point's time more than once. The revision is that of the last time. */
  readonly clockWentBack: boolean;
}

/** A question about times or authors to a server that keeps none. */
export class TimesUnknown extends StatusError {
  constructor() {
    const reason = "times and authors are unknown: the server is etcd, or an older quord";
    super(CODE.failedPrecondition, `${reason}; only revisions work`);
  }
}

/**
 * The newest revision that is not later than a point. Only a time costs a call. Rejects with
 * `StatusError`: `outOfRange` for a time before the history, `failedPrecondition` if the times
 * around it are unknown.
 */
export async function resolvePoint(source: Source, point: Point): Promise<Moment> {
  if (point.kind === "revision") {
    return { revision: point.revision, timeMs: 0, clockWentBack: false };
  }
  const answer = await ifImplemented(source.call(history.revisionAt, { timeMs: point.timeMs }));
  if (answer === undefined) throw new TimesUnknown();
  const { revision, timeMs, clockWentBack } = answer;
  return { revision, timeMs, clockWentBack };
}

/** When a revision was written; 0 if that is unknown. */
export async function timeOf(source: Source, revision: number): Promise<number> {
  const answer = await ifImplemented(source.call(history.times, { revisions: [revision] }));
  return answer?.timesMs[0] ?? 0;
}
