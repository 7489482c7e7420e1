import { EMPTY_BYTES } from "../../common/base/index.ts";

/**
 * Where a list of changes goes on. In a mixed cluster the next page may come from etcd, so a cursor
 * always says its place in a way that `replay.ts` understands.
 */
export interface Cursor {
  /** No newer change is left. */
  readonly revision: number;
  /** The key of the last change that was listed, if older ones of `revision` may be left. */
  readonly key: Uint8Array;
  /** The cursor of the call Changes. Empty once a replay has taken over. */
  readonly ofMember: Uint8Array;
  /** How many revisions the next replay covers; 0 if none has run. */
  readonly span: number;
  /** Above 0, what is left are the values of this revision behind `key`, in the order of keys. */
  readonly compactRevision: number;
}

export function cursorAt(revision: number): Cursor {
  return { revision, key: EMPTY_BYTES, ofMember: EMPTY_BYTES, span: 0, compactRevision: 0 };
}

/** A text that needs no escapes in a URL. */
export function cursorText({ revision, span, compactRevision, key, ofMember }: Cursor): string {
  const texts = [key, ofMember].map((bytes) => Buffer.from(bytes).toString("base64url"));
  return [revision, span, compactRevision, ...texts].join(".");
}

export function isCursor(text: string): boolean {
  const isSafe = (count: string): boolean => Number.isSafeInteger(Number(count));
  return /^[1-9]\d*(\.\d+){2}(\.[\w-]*){2}$/.test(text) && text.split(".", 3).every(isSafe);
}

export function readCursor(text: string): Cursor {
  const [revision, span, compactRevision, key, ofMember] = text.split(".");
  return {
    revision: Number(revision),
    span: Number(span),
    compactRevision: Number(compactRevision),
    key: Buffer.from(key!, "base64url"),
    ofMember: Buffer.from(ofMember!, "base64url"),
  };
}
