/**
 * - `damaged`: an object is not as it was written
 * - `missing`: an object that a restore needs is not there
 * - `key`: no key, a wrong key, or a key for plain objects
 * - `version`: a later quord wrote the archive
 * - `clusters`: the destination has backups of another cluster
 * - `ambiguous`: several timelines cover the target
 * - `uncovered`: no timeline covers the target
 */
export type ArchiveProblem =
  | "damaged"
  | "missing"
  | "key"
  | "version"
  | "clusters"
  | "ambiguous"
  | "uncovered";

/** The message is for the user, and names the object and the cause. */
export class ArchiveError extends Error {
  readonly problem: ArchiveProblem;

  constructor(problem: ArchiveProblem, message: string) {
    super(message);
    this.problem = problem;
  }
}

/** Thrown by decoders, which do not know the name of their object. `readObject` adds it. */
export class Damage extends Error {}
