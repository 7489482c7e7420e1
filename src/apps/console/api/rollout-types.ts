export type RolloutState = "current" | "staged" | "behind" | "failed";

/** One file or program of one machine. */
export interface RolloutRow {
  readonly machine: string;
  readonly lease: string;
  readonly name: string;
  readonly state: RolloutState;
  readonly reason: string;
}

/** The answer of `GET /api/rollout?name=`, where the name is a key or a folder. */
export interface RolloutAnswer {
  readonly counts: Readonly<Record<RolloutState, number>>;
  /** Failed ones first, then those that are behind. A long list is cut. */
  readonly rows: readonly RolloutRow[];
  /** Whether the person may not read the reports, or the keys that they are about. */
  readonly isForbidden: boolean;
}
