interface Key {
  readonly key?: string;
  readonly keyBase64?: string;
}

/** `GET /api/search`. An answer may have no keys, and still a `next`. */
export interface Matches {
  readonly keys: readonly (Key & { readonly lease?: string })[];
  /** The last key that the search has looked at, and how many follow it. Missing at the end. */
  readonly next?: { readonly after: Key; readonly keysLeft: number };
}

/** `GET /api/readable`: the prefixes and single keys that the person's roles may read. */
export interface Readable {
  readonly ranges: readonly (Key & { readonly isPrefix: boolean })[];
}
