/** The released commits, and their builds. */
import { dirname } from "node:path";
import { ROOT } from "../../lib/binaries.ts";
import { earlierQuord } from "../../lib/earlier-quord.ts";

/** The version of each released commit. The oldest comes first. */
export const VERSIONS = [
  { commit: "a6b5825", version: undefined },
  { commit: "349ef9c", version: undefined },
  { commit: "41e0e260", version: "0.1.0" },
  { commit: "645cba7c", version: "0.2.0" },
  { commit: "7d46c9a0", version: "0.9.1" },
  { commit: "7d836e23", version: "1.0.0" },
  { commit: "d201de1a", version: "1.1.0" },
  // This build reports 1.1.0, and has most changes of 1.2.0.
  { commit: "677c4165", version: undefined },
  { commit: "45c30fc5", version: "1.2.0" },
  { commit: "d4e0d00e", version: "1.2.1" },
  { commit: "e2c763be", version: "1.3.0" },
  { commit: "2b706dd4", version: "1.3.1" },
  { commit: "e27478e3", version: "1.4.0" },
  { commit: "11da46db", version: "2.0.0" },
] as const;

export type Release = (typeof VERSIONS)[number]["commit"];

export const RELEASES: readonly Release[] = VERSIONS.map(({ commit }) => commit);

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
