/** What a part of the suite provides. */
import type { Build, Release } from "./releases.ts";

/**
 * What a build did, as texts by name. Each result of a release is a promise: today's build must
 * have the same text under that name. Further results of today's build are additions, and pass.
 */
export type Results = ReadonlyMap<string, string>;

export interface Options {
  readonly isQuick: boolean;
  /** Whether `capacity` also fills the memory, which takes long and varies between runs. */
  readonly fillsMemory: boolean;
  readonly seed: number;
}

/** The release, and the build that must keep its promises. */
export interface Pair<T> {
  readonly before: T;
  readonly after: T;
}

/** A difference that is intended. It applies to a result if all its patterns match. */
export interface Accepted {
  /** The last release that has the old result. */
  readonly until: Release;
  readonly name: RegExp;
  readonly before?: RegExp;
  /** A result that today's build lacks has the text `(missing)`. */
  readonly after?: RegExp;
  readonly reason: string;
}

export interface Part {
  readonly name: string;
  /** The first release that has the feature. */
  readonly since: Release;
  /** A row that matches nothing in a full run fails the suite, so no row may depend on the seed. */
  readonly accepted: readonly Accepted[];
  /** Is called once for each release, one after the other. */
  run(builds: Pair<Build>, options: Options): Promise<Pair<Results>>;
}

/** Makes the `run` of a part that does the same with each build. Today's build runs only once. */
export function onEachBuild(
  observe: (build: Build, options: Options) => Promise<Results>,
): Part["run"] {
  let today: Results | undefined;
  return async (builds, options) => {
    today ??= await observe(builds.after, options);
    return { before: await observe(builds.before, options), after: today };
  };
}
