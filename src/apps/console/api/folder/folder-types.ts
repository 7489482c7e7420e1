/** The table of a folder, the comparison of two, and the save of several keys. */
import type { Slice } from "../services-types.ts";
import type { KeyJson, PairJson } from "../value-types.ts";

/** A key whose value is cut if it is long. */
export interface RowJson extends PairJson {
  /** The bytes of the whole value. */
  readonly size: number;
  /** Whether Kubernetes has stored the value. It may be false if the value is cut. */
  readonly isKubernetes: boolean;
}

/** `GET /api/folder?prefix=&after=&rev=`: the next keys of a prefix, at any depth. */
export interface FolderPage {
  readonly rows: readonly RowJson[];
  /** The number of keys on this page and on all later ones, whose file records count too. */
  readonly count: number;
}

/** `GET /api/compare?from=&to=&offset=`. Both folders are read at one revision. */
export interface Comparison {
  /** The folders, each with a slash appended if it ends with a letter or a digit. */
  readonly from: KeyJson;
  readonly to: KeyJson;
  readonly counts: Readonly<Record<Difference["kind"] | "equal", number>>;
  readonly differences: Slice<Difference>;
}

export interface Difference {
  /** The key without its folder. */
  readonly name: KeyJson;
  /** What a copy would do to the key in the folder `to`. */
  readonly kind: "added" | "changed" | "deleted";
  readonly from?: RowJson | undefined;
  readonly to?: RowJson | undefined;
  /** The file records that differ too. If only a record differs, it is a difference of its own. */
  readonly records?: readonly Difference[];
}

/** An item of `edits` in the body of `POST /api/edits`. */
export interface EditJson {
  readonly keyBase64: string;
  /** The revision that the key's last change must have; 0 if the key must be missing. */
  readonly seen: number;
  /** Null deletes the key. */
  readonly valueBase64: string | null;
  /** The lease of a new key, in hex. A key that exists keeps its own. */
  readonly lease?: string | undefined;
}

/** The answer of `POST /api/edits`. After a conflict, the problem has the keys in `changed`. */
export interface Saved {
  readonly revision: number;
}
