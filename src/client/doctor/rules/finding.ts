import { counted } from "../../../common/base/index.ts";
import type { Target } from "../../core/index.ts";

/** The levels, worst first. A note is worth reading, but needs no action today. */
export const LEVELS = ["critical", "warning", "note"] as const;

/**
 * `doctor -w json` prints findings, so these field names and the names of the checks are a public
 * interface.
 */
export interface Finding {
  readonly check: Check;
  readonly level: (typeof LEVELS)[number];
  /** What is wrong, in a few words. All three texts may quote what a member has said. */
  readonly title: string;
  /** What was seen, and what follows from it. */
  readonly detail: string;
  /** The next step. Commands and flags stand between backticks. */
  readonly next: string;
}

export type Check =
  | "members-file"
  | "damage"
  | "leader"
  | "member"
  | "endpoint"
  | "advertised-url"
  | "clusters"
  | "backup"
  | "lag"
  | "learner"
  | "replica"
  | "voters"
  | "versions"
  | "alarm"
  | "comparison"
  | "quota"
  | "memory"
  | "share"
  | "policy-member"
  | "policy-problem"
  | "policy-limit"
  | "policy-quota"
  | "audit"
  | "compaction"
  | "disk"
  | "certificate"
  | "stage"
  | "cors";

/** Something that could not be checked, and why. */
export interface Unchecked {
  readonly what: string;
  readonly cause: string;
}

/** Sorts the worst findings first. */
export const byLevel = (a: Finding, b: Finding): number =>
  LEVELS.indexOf(a.level) - LEVELS.indexOf(b.level);

export const DAY_MS = 86_400_000;

export const nameOf = ({ name, id }: Target): string => name || id.toString(16);

/** `a`, `a and b`, `a, b and c`. */
export function listOf(words: readonly string[]): string {
  return words.length < 2 ? words.join("") : `${words.slice(0, -1).join(", ")} and ${words.at(-1)}`;
}

export { counted };

export const namesOf = (members: readonly Target[]): string => listOf(members.map(nameOf));

/** A length of time in its largest fitting unit, rounded down. */
export function spanOf(ms: number): string {
  if (ms >= 2 * DAY_MS) return counted(Math.floor(ms / DAY_MS), "day");
  if (ms >= 7_200_000) return counted(Math.floor(ms / 3_600_000), "hour");
  return counted(Math.floor(ms / 60_000), "minute");
}

/** `2030-01-01 12:30 UTC`. */
export const utcMinuteOf = (ms: number): string =>
  `${new Date(ms).toISOString().slice(0, 16).replace("T", " ")} UTC`;

export const percentOf = (share: number): string => `${Math.floor(share * 100)}%`;
