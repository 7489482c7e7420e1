import { EMPTY_BYTES } from "../../common/base/index.ts";

/**
 * The position at which a list of changes continues. In a mixed cluster the next page may come from
 * etcd, so a cursor always includes the position in the form that `replay.ts` needs.
 */
export interface Cursor {
  /** The list continues at this revision: all newer changes have been listed. */
  readonly revision: number;
  /** The key of the last change that was listed, if older ones of `revision` may be left. */
  readonly key: Uint8Array;
  /** The member's own cursor from the call `Changes`. Empty once `replay.ts` has taken over. */
  readonly ofMember: Uint8Array;
  /** How many revisions the next replay covers; 0 if none has run. */
  readonly span: number;
  /**
   * If above 0, the list has reached the compaction at this revision. Only the values of that
   * revision remain, and they are listed in key order, from after `key`.
   */
  readonly compactRevision: number;
}

export function cursorAt(revision: number): Cursor {
  return { revision, key: EMPTY_BYTES, ofMember: EMPTY_BYTES, span: 0, compactRevision: 0 };
}

/** Encodes a cursor as a text that needs no escapes in a URL. */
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
