/**
 * Which files of a folder `deploy` takes. In reading order: `walk.ts` decides about each entry,
 * with `entries.ts` and `links.ts`. `repository.ts` says what Git knows, from `git-command.ts` or
 * else from `git-files.ts` and `git-index.ts`. `read.ts` turns the listing into keys, and has
 * `credentials.ts` find the command's own secrets. `refusals.ts` and `notes.ts` have the messages.
 */

/** Each `path` is within the deployed folder, and has slashes between its parts. */
export interface Listing {
  readonly files: ListedFile[];
  /** Each ends in a slash. In a repository, these are tracked folders of which no file is taken. */
  readonly emptyFolders: string[];
  readonly leftOut: LeftOut[];
  /** With any of these, the folder cannot be deployed. */
  readonly problems: Problem[];
  /** For a path that has no file: whether a file there is, or would be, left out as ignored. */
  readonly wouldIgnore: (path: string) => boolean;
}

export interface ListedFile {
  readonly path: string;
  /** The absolute path of the file, without links. */
  readonly real: string;
  /** What Git has recorded, if the disk does not know. Undefined means: ask the disk. */
  readonly isExecutable: boolean | undefined;
}

export interface LeftOut {
  /** That of a folder ends in a slash, and stands for all that the folder has. */
  readonly path: string;
  /** `untracked` is for a linked folder outside. `clutter` is, for example, an editor's backup. */
  readonly reason: "ignored" | "untracked" | "excluded" | "credentials" | "clutter";
}

export interface Problem {
  readonly path: string;
  /** The rest of a sentence that begins with the path, such as "is an empty submodule". */
  readonly what: string;
  /** Lines of advice other than `--exclude`, which helps with each problem. */
  readonly ways?: readonly string[] | undefined;
}

/** A problem of the folder as a whole. The message is a sentence without its full stop. */
export class FolderError extends Error {}
