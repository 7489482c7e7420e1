/** The time of a lease, which counts down between two answers. */
import type { LeaseTime } from "../../../console/api/leases-types.ts";
import { useLastLoaded } from "../../parts/pager.tsx";
import { formatSeconds, useNow } from "../../parts/time.tsx";
import { getJson, type Load, usePoll } from "../../shell/api.ts";
import { href, type Params } from "../../shell/bytes.ts";
import "./leases.css";

/** An answer with the moment of its arrival, as `Date.now()`. */
export type Timed<T> = T & { readonly readAt: number };

/**
 * Polls a path, and notes when each answer arrived. Polling is needed because the renewal of a
 * lease causes no watch event.
 */
export function useTimed<T>(path: string, params: Params, everyMs: number): Load<Timed<T>> {
  const read = async (signal: AbortSignal) => ({
    ...(await getJson<T>(path, params, signal)),
    readAt: Date.now(),
  });
  return useLastLoaded(usePoll(read, [href(path, params)], everyMs));
}

/**
 * Owners renew when two thirds of the TTL are left, so less than one third is shown as a warning.
 */
export function TimeLeft({ lease, readAt }: { lease: LeaseTime; readAt: number }) {
  const { leftSeconds, grantedSeconds } = lease;
  const seconds = Math.max(0, leftSeconds - Math.floor((useNow(1000) - readAt) / 1000));
  if (leftSeconds < 0) return <span class="muted">ended</span>;
  const share = Math.min(1, seconds / grantedSeconds);
  return (
    <span class={`time-left tone-${share < 1 / 3 ? "warning" : "accent"}`}>
      <svg viewBox="0 0 16 16" aria-hidden="true">
        <circle cx="8" cy="8" r="6" />
        <circle cx="8" cy="8" r="6" pathLength={1} stroke-dasharray={`${share} 1`} />
      </svg>
      <span class="number">{formatSeconds(seconds)}</span>
    </span>
  );
}
