import { useState } from "preact/hooks";
import { useTimer } from "../shell/api.ts";

const UNITS = [
  ["d", 86_400],
  ["h", 3600],
  ["min", 60],
  ["s", 1],
] as const;
const EXACT = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "long" });

/** `3 min ago`, or with `isExact` the local date and time. `value` is RFC 3339, or ms since 1970. */
export function Time({ value, isExact = false }: { value: string | number; isExact?: boolean }) {
  const date = new Date(value);
  const seconds = (useNow(isExact ? undefined : 5000) - date.getTime()) / 1000;
  const span = formatSeconds(Math.abs(seconds), { units: 1 });
  const relative = Math.abs(seconds) < 5 ? "just now" : seconds > 0 ? `${span} ago` : `in ${span}`;
  return (
    <time dateTime={date.toISOString()} title={isExact ? relative : EXACT.format(date)}>
      {isExact ? EXACT.format(date) : relative}
    </time>
  );
}

/** `3 min`: how long a state has lasted that began at `sinceMs`, in ms since 1970. */
export function Duration({ sinceMs }: { sinceMs: number }) {
  const seconds = (useNow(5000) - sinceMs) / 1000;
  return (
    <span title={`since ${EXACT.format(sinceMs)}`}>{formatSeconds(seconds, { units: 1 })}</span>
  );
}

/**
 * The current time in ms since 1970. If `everyMs` is a number, the component is rendered again at
 * that interval while the tab is visible.
 */
export function useNow(everyMs: number | undefined): number {
  const [, tick] = useState(0);
  useTimer(() => tick(Date.now()), everyMs);
  return Date.now();
}

/** `45 s`, `2 min 5 s`, `3 d 4 h`: the largest units, rounded down. */
export function formatSeconds(seconds: number, { units = 2 } = {}): string {
  const first = UNITS.findIndex(([, size]) => seconds >= size);
  if (first < 0) return "0 s";
  let rest = seconds;
  const parts = UNITS.slice(first, first + units).flatMap(([name, size]) => {
    const count = Math.floor(rest / size);
    rest %= size;
    return count === 0 ? [] : `${count} ${name}`;
  });
  return parts.join(" ");
}
