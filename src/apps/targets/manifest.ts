/**
 * What the agent answers for in a target. It is stored as lines such as these:
 *
 *   {"name": "a.conf", "own": {"kind": "file", "permissions": {"mode": 420}}}
 *   {"name": "a.conf", "unstaged": {"state": {"kind": "link", "text": "../a.conf"}}}
 */
import {
  decodeState,
  encodeState,
  type FileState,
  type Permissions,
  type StoredState,
} from "./file-state.ts";

/** A name of the last tree. It gets `permissions` again if somebody deletes it. */
export type Own = { readonly permissions?: Permissions | undefined } & (
  | { readonly kind: "file"; readonly isExecutable?: boolean | undefined }
  /** The agent removes only the folders that it has made. */
  | { readonly kind: "folder"; readonly isMade?: boolean | undefined }
);

/** A name as it was before a stage. Without `own`, it was absent or belonged to somebody else. */
export interface Unstaged {
  readonly own?: Own | undefined;
  readonly state: FileState;
}

export interface Manifest {
  readonly own: ReadonlyMap<string, Own>;
  /** The names that staged trees have changed. Of several stages in a row, the first one counts. */
  readonly unstaged: ReadonlyMap<string, Unstaged>;
}

export interface ManifestLine {
  readonly name: string;
  readonly own?: Own | undefined;
  readonly unstaged?: { readonly own?: Own | undefined; readonly state: StoredState };
}

export function* linesOf({ own, unstaged }: Manifest): Generator<ManifestLine> {
  for (const [name, one] of own) yield { name, own: one };
  for (const [name, one] of unstaged)
    yield { name, unstaged: { own: one.own, state: encodeState(one.state) } };
}

/** Collects the lines of a stored manifest. */
export class ManifestBuilder implements Manifest {
  readonly own = new Map<string, Own>();
  readonly unstaged = new Map<string, Unstaged>();

  add({ name, own, unstaged }: ManifestLine): void {
    if (own !== undefined) this.own.set(name, own);
    if (unstaged !== undefined)
      this.unstaged.set(name, { own: unstaged.own, state: decodeState(unstaged.state) });
  }
}
