/**
 * The revision at which a cluster begins after it has lost writes. Clients may have seen the
 * revisions of those writes, and those of earlier restores, of which the restored state shows
 * nothing. A cluster that used them again would hide changes from watchers.
 *
 * So every restore, takeover and `--force-new-cluster` begins at the clock's revision, which grows
 * faster than a cluster can write. A cluster that is at or below the clock's revision therefore
 * stays below it, and the next one begins above all that it has reached. The premises are that the
 * clocks differ by less than the time between the two, and that no user has chosen a revision
 * above the clock's. Where they fail, `isOfLostHistory` in the module `api` still tells watchers.
 */
import { EXIT, Exit } from "../../common/command-line/index.ts";
import { REVISIONS_PER_MS_MAX } from "../../wire/proto/index.ts";

/** Any fixed time in the past would do. This one leaves revisions for over a thousand years. */
const CLOCK_START_MS = Date.UTC(2026, 0, 1);
/** The revisions of 16 years. */
const OFFSET_STEP = 1e14;
/** A clock that is further than this ahead of a store's last write is taken to be wrong. */
const STATE_AGE_MS_MAX = 20 * 365 * 24 * 3_600_000;

/**
 * The first revision of a cluster whose source knows revisions up to `highest`. If that is ahead of
 * the clock, as after a very large bump, the clock's revision gets an offset. The offset has large
 * steps, so that all states of such a store get the same one, and the argument above holds again.
 */
export function revisionByClock(highest: number, nowMs: number): number {
  const byClock = REVISIONS_PER_MS_MAX * Math.max(0, Math.ceil(nowMs - CLOCK_START_MS));
  const steps = Math.max(0, Math.floor((highest - byClock) / OFFSET_STEP) + 1);
  return byClock + steps * OFFSET_STEP;
}

/** How long ago `revisionByClock` gave this revision. Negative if this clock is behind that one. */
export function revisionAgeMs(revision: number, nowMs: number): number {
  const withSameOffset = revisionByClock(revision - OFFSET_STEP / 2, nowMs);
  return (withSameOffset - revision) / REVISIONS_PER_MS_MAX;
}

/**
 * Throws `Exit` for a clock that was never set, which would give every restore the same revision,
 * and for one far in the future, below whose revision the next restore would begin. `lastWriteMs`
 * is the time of the state, or 0 if that is unknown.
 */
export function checkClock({
  nowMs,
  lastWriteMs,
}: Readonly<Record<"nowMs" | "lastWriteMs", number>>): void {
  const isAhead = lastWriteMs >= CLOCK_START_MS && nowMs > lastWriteMs + STATE_AGE_MS_MAX;
  if (nowMs >= CLOCK_START_MS && !isAhead) return;
  const time = new Date(nowMs).toISOString() + (isAhead ? ", decades after the last write" : "");
  const why = `the new revision depends on the time, and the clock says ${time}`;
  throw new Exit(EXIT.error, `${why}; set the clock, or restore with a --bump-revision`);
}
