/** The released commits, and their builds. */
import { dirname } from "node:path";
import { ROOT } from "../../lib/binaries.ts";
import { earlierQuord } from "../../lib/earlier-quord.ts";

/** The oldest comes first. */
export const RELEASES = [
  "a6b5825", // before 0.1.0
  "349ef9c", // before 0.1.0
  "41e0e260", // 0.1.0
  "645cba7c", // 0.2.0
] as const;

export type Release = (typeof RELEASES)[number];

export interface Build {
  readonly name: Release | "today";
  /** The folder with `package.json`, `bin/` and `dist/`. */
  readonly root: string;
  /** The paths of the three programs. */
  readonly quord: string;
  readonly quordctl: string;
  readonly quordutl: string;
}

/** The first use of a release builds it. */
export function buildOf(name: Build["name"]): Build {
  const root = name === "today" ? ROOT : dirname(earlierQuord(name));
  const bin = `${root}/bin`;
  return {
    name,
    root,
    quord: `${bin}/quord`,
    quordctl: `${bin}/quordctl`,
    quordutl: `${bin}/quordutl`,
  };
}

/** Whether a build is the release `first`, or a later one. */
export function isSince(name: Build["name"], first: Release): boolean {
  return name === "today" || RELEASES.indexOf(name) >= RELEASES.indexOf(first);
}

/** Inputs, by the first release that takes them. */
export type ByRelease<T> = Readonly<Partial<Record<Release, readonly T[]>>>;

/** The inputs that a build takes. The oldest come first, so that they meet the same state. */
export function inputsFor<T>({ name }: Build, inputs: ByRelease<T>): T[] {
  return RELEASES.flatMap((release) => (isSince(name, release) ? (inputs[release] ?? []) : []));
}
