import { formatBytes } from "../../../../common/base/index.ts";
import { formatNumber } from "../../parts/bytes.tsx";

/** Two significant digits below 10, and a whole number from there on: `0.25`, `3.5`, `1,234`. */
export function formatRate(value: number): string {
  return value < 10 ? String(Number(value.toPrecision(2))) : formatNumber(Math.round(value));
}

export const formatSize = (bytes: number): string => formatBytes(Math.round(bytes));

export function formatLatency(seconds: number): string {
  return seconds < 1 ? `${formatRate(seconds * 1000)} ms` : `${formatRate(seconds)} s`;
}

export function formatShare(share: number): string {
  return share > 0 && share < 0.01 ? "<1%" : `${Math.floor(share * 100)}%`;
}
