interface Key {
  readonly key?: string;
  readonly keyBase64?: string;
}

export interface Match extends Key {
  readonly lease?: string;
  /** With `in=values`: the first match in the value, and some bytes around it. */
  readonly excerpt?:
    | {
        readonly valueBase64: string;
        readonly isAtStart: boolean;
        readonly isAtEnd: boolean;
        /** Whether the whole value has one; the excerpt may have too little of it to tell. */
        readonly hasPassword: boolean;
      }
    | undefined;
}

/** `GET /api/search`. An answer may have no keys, and still a `next`. */
export interface Matches {
  readonly keys: readonly Match[];
  /** The last key that the search has looked at, and how many follow it. Missing at the end. */
  readonly next?: { readonly after: Key; readonly keysLeft: number };
}

/** `GET /api/readable`: the prefixes and single keys that the person's roles may read. */
export interface Readable {
  readonly ranges: readonly (Key & { readonly isPrefix: boolean })[];
}
