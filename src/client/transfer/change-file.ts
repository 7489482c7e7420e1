import { randomUUID } from "node:crypto";
import { type FileHandle, open, unlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { assert } from "../../common/base/index.ts";
import { api, decodeMessage, encodeMessage, type Init, Writer } from "../../wire/proto/index.ts";
import type { KeyChange } from "../history/index.ts";

/** A page ends with the change that brings it to this many bytes. */
const PAGE_BYTES = 256 * 1024;

/**
 * A list of changes of any length. The last page is in memory, and the others are in a file in
 * `TMPDIR`. The file is unlinked as soon as it is created, so not even a killed process leaves it
 * on disk. Methods reject with the errors of the file system.
 */
export class ChangeFile {
  readonly #path = join(tmpdir(), `quord-changes-${randomUUID()}`);
  #handle: FileHandle | undefined;
  /** Where the pages in the file begin, and where the last one ends. */
  readonly #offsets = [0];
  /**
   * The last page. Concatenated protobuf messages decode as one message that has all their changes.
   */
  readonly #last = new Writer();

  async add(change: Init<api.Change>): Promise<void> {
    this.#last.raw(encodeMessage(api.ChangesResponse, { changes: [change] }));
    const page = this.#last.view();
    if (page.length < PAGE_BYTES) return;
    if (this.#handle === undefined) {
      this.#handle = await open(this.#path, "wx+", 0o600);
      await unlink(this.#path);
    }
    await this.#handle.writeFile(page).catch((error: Error) => {
      throw Object.assign(error, { path: this.#path });
    });
    this.#offsets.push(this.#offsets.at(-1)! + page.length);
    this.#last.reset();
  }

  /** The changes in the order in which they were added. The last page may be empty. */
  async *pages(): AsyncGenerator<api.Change[], void> {
    for (const at of this.#offsets.keys()) yield await this.#page(at);
  }

  /** The same changes, one by one. */
  async *writes(): AsyncGenerator<KeyChange, void> {
    for await (const page of this.pages()) {
      yield* page.map((change) => ({ before: change.prevKv, after: change.kv }));
    }
  }

  async *backwards(): AsyncGenerator<api.Change, void> {
    for (let at = this.#offsets.length - 1; at >= 0; at--) {
      yield* (await this.#page(at)).toReversed();
    }
  }

  async close(): Promise<void> {
    await this.#handle?.close();
  }

  async #page(at: number): Promise<api.Change[]> {
    const [start, end] = this.#offsets.slice(at, at + 2);
    if (end === undefined) return decodeMessage(api.ChangesResponse, this.#last.view()).changes;
    const page = Buffer.allocUnsafe(end - start!);
    const { bytesRead } = await this.#handle!.read(page, 0, page.length, start);
    assert(bytesRead === page.length, "nobody else can shorten a file without a name");
    return decodeMessage(api.ChangesResponse, page).changes;
  }
}
