import type { Tone } from "./badge.tsx";

/** A bar that illustrates the number beside it. `share` is from 0 to 1. */
export function Meter({ share, tone = "accent" }: { share: number; tone?: Tone }) {
  return (
    <svg class={`meter tone-${tone}`} aria-hidden="true">
      <rect height="100%" width={`${Math.min(100, share > 0 ? Math.max(1, share * 100) : 0)}%`} />
    </svg>
  );
}
