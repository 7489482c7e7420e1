import { anyTextToBytes, equalBytes } from "../../common/base/index.ts";
import { api, type Init } from "../../wire/proto/index.ts";
import { ifForbidden, rangesOf, type StatusError } from "../core/index.ts";
import { dryRun } from "../history/index.ts";
import { decodeStage, encodeStage, fileKeyOf, recordKeyOf, type Stage } from "../rollouts/index.ts";
import type { Calls } from "./calls.ts";

const { MOD, VALUE, VERSION } = api.COMPARE_TARGET;
const { EQUAL, LESS } = api.COMPARE_RESULT;

/** A key and its stage, at one revision. */
export interface Found {
  readonly key: api.KeyValue | undefined;
  readonly record: api.KeyValue | undefined;
  readonly file: api.KeyValue | undefined;
}

/** Somebody else has changed the key or the stage, or a restore has. This command has stopped. */
export class StageEnded extends Error {
  readonly changed: "key" | "stage";

  constructor(changed: StageEnded["changed"]) {
    super(`the ${changed} was changed meanwhile`);
    this.changed = changed;
  }
}

/**
 * The keys of one stage. Each write requires that the key has the base revision, and that the
 * record has the bytes that this command last saw. No two writes store the same bytes: the owner is
 * random, and one owner only adds machines, and after a failure only takes them away. So a write
 * can be repeated after a timeout, a late copy of it does nothing, and of two commands one stops.
 * The exception is a copy of the first write that comes after the stage was removed. It opens the
 * stage again, but names no machine.
 *
 * Methods reject with `StageEnded` or `StatusError`.
 */
export class StageKeys {
  readonly #calls: Calls;
  readonly #key: Uint8Array;
  readonly #recordKey: Uint8Array;
  readonly #fileKey: Uint8Array;
  /** What `find` has read, or this command has written since. */
  #base = 0;
  #record: Uint8Array | undefined;

  constructor(calls: Calls, key: string) {
    this.#calls = calls;
    this.#key = anyTextToBytes(key);
    this.#recordKey = anyTextToBytes(recordKeyOf(key));
    this.#fileKey = anyTextToBytes(fileKeyOf(key));
  }

  /** Reads all three keys. The next write requires that the key and the record are still so. */
  async find(): Promise<Found> {
    const found = await this.#read({ hasFiles: true });
    [this.#base, this.#record] = [found.key?.modRevision ?? 0, found.record?.value];
    return found;
  }

  /** Rejects if the key or the record is no longer as this command knows it. */
  async verify(): Promise<void> {
    const { key, record } = await this.#read({ hasFiles: false });
    if ((key?.modRevision ?? 0) !== this.#base) throw new StageEnded("key");
    if (!isSame(record?.value, this.#record)) throw new StageEnded("stage");
  }

  /**
   * Why the cluster would refuse the stage, or the put at its end. `stage` is the last record,
   * because the request with that put contains it. Writes nothing.
   */
  refusalOf(stage: Stage, file: Uint8Array): Promise<StatusError | undefined> {
    const { client, limits, send } = this.#calls;
    return dryRun(
      { call: (method, request) => client.call(method, request, limits()) },
      async (ask) => {
        const record = encodeStage(stage);
        // The key's policies also answer a user who only reads. The next question is then denied.
        await ask({ success: this.#puts(record, file) }).catch(ifForbidden);
        await ask({ compare: this.#sameKeyAnd(record), success: this.#commits(file) });
        // etcd has no dry run, but checks the permissions for a branch that it does not take.
        const never = { key: this.#key, target: VERSION, result: LESS, version: 0 };
        // quord's policies check that branch too, so its put has no value that they could refuse.
        const put = { requestPut: { key: this.#key, ignoreValue: true } };
        await send({ compare: [never], success: [put, ...this.#deletes()] });
      },
    );
  }

  /** Writes the record. With `file`, a new stage takes the place of one that has ended. */
  async write(stage: Stage, file?: Uint8Array): Promise<void> {
    const record = encodeStage(stage);
    const isWritten = async (): Promise<boolean> =>
      isSame((await this.#read({ hasFiles: false })).record?.value, record);
    if ((await this.#change(this.#puts(record, file))) === undefined && !(await isWritten())) {
      await this.#throwEnded();
    }
    this.#record = record;
  }

  /** Puts the key and removes the stage, in one revision. Resolves to that revision. */
  async commit(file: Uint8Array): Promise<number> {
    const revision = await this.#change(this.#commits(file));
    if (revision !== undefined) return revision;
    // An attempt whose answer was lost may have been applied.
    const { key, record } = await this.#read({ hasFiles: true });
    const isPut = key !== undefined && key.modRevision > this.#base && equalBytes(key.value, file);
    return isPut && record === undefined ? key.modRevision : this.#throwEnded();
  }

  /** Removes the stage, also one that a write of the key has ended, unless its record has changed. */
  async remove(): Promise<void> {
    const request = { compare: [this.#sameRecord(this.#record)], success: this.#deletes() };
    const { succeeded } = await this.#calls.persist(() => this.#calls.send(request));
    if (succeeded) return;
    const { key, record } = await this.#read({ hasFiles: false });
    if (record !== undefined) throw new StageEnded("stage");
    if (key?.modRevision !== this.#base) throw new StageEnded("key");
  }

  /** Rejects unless the key still has this file of this revision. */
  async verifyKey(file: Uint8Array, revision: number): Promise<void> {
    const { key } = await this.#read({ hasFiles: true });
    if (key?.modRevision !== revision || !equalBytes(key.value, file)) throw new StageEnded("key");
  }

  async #throwEnded(): Promise<never> {
    await this.verify();
    throw new StageEnded("stage");
  }

  /** Resolves to the new revision, or to undefined if the key or the record has changed. */
  async #change(success: readonly Init<api.RequestOp>[]): Promise<number | undefined> {
    const request = { compare: this.#sameKeyAnd(this.#record), success };
    const { succeeded, header } = await this.#calls.persist(() => this.#calls.send(request));
    return succeeded ? header.revision : undefined;
  }

  #sameKeyAnd(record: Uint8Array | undefined): Init<api.Compare>[] {
    const sameKey = { key: this.#key, target: MOD, result: EQUAL, modRevision: this.#base };
    return [sameKey, this.#sameRecord(record)];
  }

  #sameRecord(value: Uint8Array | undefined): Init<api.Compare> {
    const key = this.#recordKey;
    if (value === undefined) return { key, target: VERSION, result: EQUAL, version: 0 };
    return { key, target: VALUE, result: EQUAL, value };
  }

  #puts(record: Uint8Array, file: Uint8Array | undefined): Init<api.RequestOp>[] {
    const ofRecord = { requestPut: { key: this.#recordKey, value: record } };
    return file ? [ofRecord, { requestPut: { key: this.#fileKey, value: file } }] : [ofRecord];
  }

  #commits(file: Uint8Array): Init<api.RequestOp>[] {
    return [{ requestPut: { key: this.#key, value: file } }, ...this.#deletes()];
  }

  #deletes(): Init<api.RequestOp>[] {
    return [this.#recordKey, this.#fileKey].map((key) => ({ requestDeleteRange: { key } }));
  }

  async #read({ hasFiles }: { readonly hasFiles: boolean }): Promise<Found> {
    const success = [this.#key, this.#recordKey, this.#fileKey].map((key) => ({
      requestRange: { key, keysOnly: !hasFiles && key !== this.#recordKey },
    }));
    const answer = await this.#calls.persist(() => this.#calls.send({ success }));
    const [key, record, file] = rangesOf(answer.responses).map(({ kvs }) => kvs[0]);
    return { key, record, file };
  }
}

/** The stage, if it is open. */
export function openStageOf({ key, record }: Found): Stage | undefined {
  const stage = record && decodeStage(record.value);
  return stage?.base === key?.modRevision ? stage : undefined;
}

/** Whether there is a stage of a known version that a write of the key has ended. */
export function hasEndedStage(found: Found): boolean {
  return found.record !== undefined && !!decodeStage(found.record.value) && !openStageOf(found);
}

function isSame(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a === undefined || b === undefined ? a === b : equalBytes(a, b);
}
