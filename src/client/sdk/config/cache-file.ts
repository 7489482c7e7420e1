import { SerialQueue } from "../../../common/base/index.ts";
import { readFileInTime, replacePrivateFile } from "../../../common/files/index.ts";
import { parseJson, utf8Of } from "../json.ts";
import type { Leaves } from "./tree.ts";

/**
 * The version of the file format. Version 1 lacks `namespace`, so any namespace may load such a
 * file, and the next save records the namespace.
 */
const VERSION = 2;

/** The namespace and the prefix whose keys a file holds. */
interface Owner {
  /** In hexadecimal, because a namespace may be binary. */
  readonly namespace: string;
  readonly prefix: string;
}

/** The keys as they are stored, so that a newer program checks them by its own schema. */
interface Snapshot {
  readonly revision: number;
  readonly texts: Readonly<Record<string, string>>;
}

/**
 * The last good configuration on disk. Failures only go to `onError`, because the file is just a
 * cache of the cluster.
 */
export class CacheFile {
  readonly #path: string;
  readonly #owner: Owner;
  readonly #onError: (error: Error) => void;
  #unsaved: { readonly leaves: Leaves; readonly revision: number } | undefined;
  readonly #writes = new SerialQueue();

  constructor(path: string, owner: Owner, onError: (error: Error) => void) {
    this.#path = path;
    this.#owner = owner;
    this.#onError = onError;
  }

  /**
   * Reads the file. Resolves with undefined if it is missing or unusable; an unusable file is also
   * reported to `onError`.
   */
  async load(): Promise<Snapshot | undefined> {
    try {
      const file = parseJson(utf8Of("it", await readFileInTime(this.#path))) ?? {};
      const { version, namespace, prefix, revision, texts } = file as Record<string, unknown>;
      if (version !== 1 && version !== VERSION)
        throw new Error(`it has the version ${JSON.stringify(version)}, not 1 or ${VERSION}`);
      const incomplete = `it lacks the fields of version ${version}`;
      if (typeof prefix !== "string" || (version !== 1 && typeof namespace !== "string"))
        throw new Error(incomplete);
      if (prefix !== this.#owner.prefix) throw new Error(`it belongs to the prefix ${prefix}`);
      if (version !== 1 && namespace !== this.#owner.namespace)
        throw new Error(`it belongs to the namespace "${Buffer.from(String(namespace), "hex")}"`);
      if (typeof revision !== "number" || !areTexts(texts)) throw new Error(incomplete);
      return { revision, texts };
    } catch (error) {
      const { code, name, message } = error as NodeJS.ErrnoException;
      if (code !== "ENOENT")
        this.#fail("read", name === "SyntaxError" ? "it is not JSON in UTF-8" : message);
      return undefined;
    }
  }

  /** Of the snapshots that come during a write, only the last is written. */
  save(leaves: Leaves, revision: number): void {
    if (this.#unsaved === undefined) void this.#writes.run(() => this.#write());
    this.#unsaved = { leaves, revision };
  }

  /** Resolves when all snapshots so far are written. */
  get saved(): Promise<void> {
    return this.#writes.idle();
  }

  /** Replaces the file whole. Only its owner may read it, because settings may be secrets. */
  async #write(): Promise<void> {
    await new Promise(setImmediate);
    const { leaves, revision } = this.#unsaved!;
    const texts = Object.fromEntries(Array.from(leaves, ([name, leaf]) => [name, leaf.text]));
    const text = JSON.stringify({ version: VERSION, ...this.#owner, revision, texts }, null, 2);
    this.#unsaved = undefined;
    try {
      await replacePrivateFile(this.#path, `${text}\n`);
    } catch (error) {
      this.#fail("write", (error as Error).message);
    }
  }

  #fail(verb: string, reason: string): void {
    this.#onError(new Error(`cannot ${verb} the cached configuration ${this.#path}: ${reason}`));
  }
}

function areTexts(texts: unknown): texts is Snapshot["texts"] {
  if (typeof texts !== "object" || texts === null || Array.isArray(texts)) return false;
  return Object.values(texts).every((text) => typeof text === "string");
}
