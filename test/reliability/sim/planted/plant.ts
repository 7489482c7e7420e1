export interface Plant {
  readonly name: string;
  /** What goes wrong, and where that was seen: an issue of etcd, or a rule of raft. */
  readonly what: string;
  readonly edits: readonly {
    /** Below src/. */
    readonly file: string;
    /** The text to replace. It must occur exactly once in the file. */
    readonly find: string;
    readonly replace: string;
  }[];
}

/** A bug that takes one edit. */
export function plant(
  name: string,
  what: string,
  file: string,
  find: string,
  replace: string,
): Plant {
  return { name, what, edits: [{ file, find, replace }] };
}
