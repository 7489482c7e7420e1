/**
 * Writes a change that does not fit into one transaction. One rule keeps the machines from a mix:
 *
 *   A transaction that changes a key also puts the progress record of that key's folder. No record
 *   is deleted until all changed keys have their staged values. A reader that sees a record keeps
 *   the files that it has.
 *
 * So a reader that sees no record has all changed keys old, or all new. Suppose that one of them
 * is new and another old. The part that wrote the new key has put a record, and the old key shows
 * that no record was deleted since. The premises:
 *
 * - The reader sees the keys and the records at one revision, as `PrefixCopy` shows them.
 * - The reader sees the record of each key that it follows. A prefix that ends in a slash has it,
 *   with the same permission. A reader of several single keys must read the records besides.
 * - Nobody else deletes a record, except together with restoring the keys, as a rollback does.
 *
 * The rule needs no living command and no clock, so it also holds after a kill, after a restore,
 * and for a machine that starts between two parts.
 *
 * The staged values need no such rule: the stage names no machine until they are all stored.
 */
import { randomUUID } from "node:crypto";
import {
  anyTextToBytes,
  isProgressRecord,
  progressRecordOf,
  textToBytes,
} from "../../common/base/index.ts";
import type { api, Init } from "../../wire/proto/index.ts";
import type { Read } from "../core/index.ts";
import { commitSteps } from "../recipes/index.ts";
import { pairsByKey, selectionOf, type Stage, type GuardedFile } from "../rollouts/index.ts";
import type { Calls } from "./calls.ts";
import { eachPart } from "./split.ts";
import { isSameValue } from "./subject.ts";
import {
  hasRevision,
  hasValue,
  keyPartSteps,
  putToken,
  removeKey,
  type Step,
  tokenKeyOf,
  valuePartSteps,
} from "./transactions.ts";

/** A part was not applied, because somebody else has written, or the cluster was restored. */
export class PartFailed extends Error {}

/**
 * Writes the parts that follow one write of a stage's record. Each part requires that record, and
 * replaces a random token that the part before it has written. So a part can be repeated after a
 * timeout, a late copy of it does nothing, and no part follows one that a restore has undone.
 *
 * Methods reject with `PartFailed`, with `StatusError`, or as `eachPart` does.
 */
export class PartWriter {
  readonly #calls: Calls;
  readonly #stage: Stage;
  readonly #sameRecord: Init<api.Compare>;
  /** The token of the last part. Undefined before the first one, which takes any that it finds. */
  #sameToken: Init<api.Compare> | undefined;
  /** Of the last part. */
  #revision = 0;

  constructor(calls: Calls, stage: Stage, sameRecord: Init<api.Compare>) {
    this.#calls = calls;
    this.#stage = stage;
    this.#sameRecord = sameRecord;
  }

  /** Stores the staged values. Resolves to the revision of the last part. */
  async storeValues(files: readonly GuardedFile[]): Promise<number> {
    const puts = files.filter(({ isDelete }) => !isDelete);
    const store = (part: readonly GuardedFile[]) => this.#send(valuePartSteps(this.#stage, part));
    await (puts.length === 0 ? store([]) : eachPart(puts, store));
    return this.#revision;
  }

  /**
   * Changes the keys, each only if it has its `base`. `before` becomes the value of the progress
   * records. With `isHalfWritten`, earlier parts must have left records.
   */
  async writeKeys(
    files: readonly GuardedFile[],
    { before, isHalfWritten }: { readonly before: number; readonly isHalfWritten: boolean },
  ): Promise<void> {
    // A rollback deletes the records. It is meant to reach the machines, so no part may follow it.
    let sameProgress: Step[] = [];
    if (isHalfWritten) {
      const newest = (await this.#progressRecords()).at(-1);
      if (newest === undefined) throw new PartFailed();
      sameProgress = [hasRevision(newest.key, newest.modRevision)];
    }
    await eachPart(
      files.filter(({ key }) => !isProgressRecord(key)),
      async (part) => {
        await this.#send([...sameProgress, ...keyPartSteps(this.#stage, part, before)]);
        sameProgress = [hasRevision(progressRecordOf(part[0]!.key), this.#revision)];
      },
    );
  }

  /** Call this when all keys have their staged values. Resolves to the revision of the last part. */
  async removeProgressRecords(): Promise<number> {
    const records = await this.#progressRecords();
    if (records.length === 0) throw new PartFailed();
    await eachPart(records, (part) => this.#send(part.map(({ key }) => removeKey(key))));
    return this.#revision;
  }

  /** The oldest comes first, so the stage counts as half written until the last record is gone. */
  async #progressRecords(): Promise<{ key: string; modRevision: number }[]> {
    const names: Read = (request) => this.#calls.read({ ...request, keysOnly: true });
    const all = await this.#calls.persist(() =>
      pairsByKey(names, selectionOf(this.#stage.name), 0),
    );
    return Array.from(all, ([key, { modRevision }]) => ({ key, modRevision }))
      .filter(({ key }) => isProgressRecord(key))
      .sort((a, b) => a.modRevision - b.modRevision);
  }

  async #send(steps: readonly Step[]): Promise<void> {
    const key = tokenKeyOf(this.#stage);
    this.#sameToken ??= hasRevision(key, (await this.#readToken())?.modRevision ?? 0);
    const token = textToBytes(randomUUID());
    const all = [...steps, putToken(this.#stage, token)];
    const guards = [this.#sameRecord, this.#sameToken];
    const revision = await this.#calls.persist(() => commitSteps(this.#calls.send, all, guards));
    this.#revision = revision ?? (await this.#revisionOf(token));
    this.#sameToken = hasValue(key, token);
  }

  /** An attempt whose answer was lost may have been applied. */
  async #revisionOf(token: Uint8Array): Promise<number> {
    const stored = await this.#readToken();
    if (stored === undefined || !isSameValue(stored.value, token)) throw new PartFailed();
    return stored.modRevision;
  }

  async #readToken(): Promise<api.KeyValue | undefined> {
    const key = anyTextToBytes(tokenKeyOf(this.#stage));
    return (await this.#calls.persist(() => this.#calls.read({ key }))).kvs[0];
  }
}
