import { anyTextToBytes, bytesToAnyText } from "../../common/base/index.ts";
import type { api, Init } from "../../wire/proto/index.ts";
import { ifForbidden, StatusError } from "../core/index.ts";
import { commitSteps, overlap, NEWEST_KEY, rangeOfSelection } from "../recipes/index.ts";
import {
  decodeStage,
  encodeStage,
  filesOfStage,
  ifOpen,
  type OpenStage,
  pairsByKey,
  recordKeyOf,
  recordSelections,
  scopeOf,
  selectionOf,
  type Stage,
  stageNameOf,
} from "../rollouts/index.ts";
import { deletesTooMany, list } from "../transfer/index.ts";
import type { Calls } from "./calls.ts";
import { PartFailed, PartWriter } from "./parts.ts";
import { preview } from "./preview.ts";
import { Refused } from "./request.ts";
import { eachPart } from "./split.ts";
import { isSameValue, type Subject } from "./subject.ts";
import {
  closingSteps,
  hasRevision,
  hasValue,
  noPutsAfter,
  openingSteps,
  putRecord,
  removeEndedValues,
  removeKey,
  removeRecord,
  removeValue,
  removeValues,
  tokenKeyOf,
} from "./transactions.ts";

/** The record of a name, at one revision. */
export interface Found {
  readonly revision: number;
  readonly open: OpenStage | undefined;
  /** A stage that is still stored, although writes of all its keys have ended it. */
  readonly ended: Stage | undefined;
  /** Whether something is stored that is no record of a known version. */
  readonly isUnknown: boolean;
}

/** Somebody else has changed the keys or the stage, or a restore has. This command has stopped. */
export class StageEnded extends Error {
  /** `part` says that the keys are half written, so that the machines keep their files. */
  readonly changed: "key" | "stage" | "part";

  constructor(changed: StageEnded["changed"]) {
    super(`the ${changed} was changed meanwhile`);
    this.changed = changed;
  }
}

/**
 * The keys of one stage. Each write requires that the record is as this command last saw it. No two
 * writes store the same bytes: the owner and each ask are random, and one owner only adds machines,
 * and after a failure only takes them away. So a write can be repeated after a timeout, a late copy
 * of it does nothing, and of two commands one stops. The exception is a copy of the first write
 * that comes after the stage was removed. It opens the stage again, but names no machine.
 *
 * Methods reject with `StageEnded` or `StatusError`.
 */
export class StageKeys {
  readonly #calls: Calls;
  readonly #name: string;
  readonly #recordKey: string;
  /** What `find` has read, or this command has written since. */
  #record: Pick<api.KeyValue, "value" | "modRevision"> | undefined;
  #found: Found | undefined;
  /** What `verify` has last found, with the state of the keys from which it has found that. */
  #verified: { readonly state: string; readonly open: OpenStage | undefined } | undefined;

  constructor(calls: Calls, name: string) {
    [this.#calls, this.#name, this.#recordKey] = [calls, name, recordKeyOf(name)];
  }

  /** The revision of this command's last write of the record. */
  get recordRevision(): number {
    return this.#record!.modRevision;
  }

  /** The next write requires that the record is still so. */
  async find(): Promise<Found> {
    const { record, ...found } = await this.#read();
    this.#record = record;
    this.#found = found;
    return found;
  }

  /** An open stage of another name that overlaps this one, as of `find`. */
  async findRival(): Promise<Stage | undefined> {
    const { read } = this.#calls;
    const { revision } = this.#found!;
    const own = selectionOf(this.#name);
    for (const records of recordSelections([own])) {
      for (const pair of (await list(read, rangeOfSelection(records), revision)).pairs) {
        const name = stageNameOf(bytesToAnyText(pair.key));
        if (name === undefined || name === this.#name || !overlap(own, selectionOf(name))) continue;
        const stage = decodeStage(name, pair);
        // A stage whose keys this user may not read counts as open.
        const isOpen = stage && (await ifOpen(read, stage, revision).then(Boolean, ifForbidden));
        if (stage && isOpen !== false) return stage;
      }
    }
    return undefined;
  }

  /**
   * Rejects if the record is no longer as this command has written it for `stage`, or if the stage
   * has ended or is half written. Resolves to the changed keys that somebody else has written.
   */
  async verify(stage: Stage): Promise<readonly string[]> {
    const { read } = this.#calls;
    const { open } = (this.#verified = await this.#calls.persist(async () => {
      const { kvs, header } = await read({ key: anyTextToBytes(this.#recordKey) });
      if (!isSameValue(kvs[0]?.value, this.#record?.value)) throw new StageEnded("stage");
      // This runs several times a second, so a large folder is listed only if it has changed.
      const { revision } = header;
      const keys = await read({ ...rangeOfSelection(scopeOf(stage)), ...NEWEST_KEY, revision });
      const state = `${stage.id} ${keys.kvs[0]?.modRevision} ${keys.count}`;
      if (state === this.#verified?.state) return this.#verified;
      return { state, open: await ifOpen(read, stage, revision) };
    }));
    if (open === undefined) throw new StageEnded("key");
    if (open.isHalfWritten) throw new StageEnded("part");
    return open.overtaken;
  }

  /**
   * Stores a new stage, unless a stage of an overlapping name was written since `find`. It takes
   * the place of one that has ended, or is half stored. Resolves to the stage as it is stored. Also
   * rejects with `Refused`.
   */
  async open(subject: Subject): Promise<Stage> {
    const { revision } = this.#found!;
    await this.removeLeftover().catch(ifForbidden);
    const records = recordSelections([selectionOf(this.#name)]);
    const guards = [this.#sameRecord(), ...records.map((one) => noPutsAfter(one, revision))];
    const { stage } = subject;
    const steps = stage.parts ? [putRecord(stage)] : openingSteps(subject);
    await this.#store(stage, () => commitSteps(this.#calls.send, steps, guards));
    return stage.parts ? this.#storeInParts(subject) : this.#checkEnd(subject);
  }

  /** Removes the stage that `find` has found, if it has ended or is half stored. */
  async removeLeftover(): Promise<void> {
    const { open, ended } = this.#found!;
    if (ended !== undefined) await this.remove(ended, { hasEnded: true });
    else if (open?.stage.parts?.kind === "storing") await this.remove(open.stage);
  }

  write(stage: Stage): Promise<void> {
    const guards = [this.#sameRecord()];
    return this.#store(stage, () => commitSteps(this.#calls.send, [putRecord(stage)], guards));
  }

  /**
   * Changes the keys and removes the stage, in one revision. Resolves to that revision, or to
   * undefined if a key or the record has changed. Tries only once, because evidence gets old.
   */
  commit(subject: Subject): Promise<number | undefined> {
    return commitSteps(this.#calls.send, closingSteps(subject), [this.#sameRevision()]);
  }

  /** For the parts that follow this command's last write of the record, which stored `stage`. */
  partWriter(stage: Stage): PartWriter {
    return new PartWriter(this.#calls, stage, this.#sameRevision());
  }

  /**
   * Resolves to the revision since which the keys have had these values, or to undefined if they do
   * not have them. A value of undefined stands for a key that must not exist.
   */
  async revisionOf(
    wanted: ReadonlyMap<string, Uint8Array | undefined>,
  ): Promise<number | undefined> {
    const { read } = this.#calls;
    const pairs = await this.#calls.persist(() => pairsByKey(read, selectionOf(this.#name), 0));
    let revision = 0;
    for (const [key, value] of wanted) {
      if (!isSameValue(pairs.get(key)?.value, value)) return undefined;
      revision = Math.max(revision, pairs.get(key)?.modRevision ?? 0);
    }
    return revision;
  }

  /** Removes the stage, unless its record has changed. That also works in a full store. */
  async remove(stage: Stage, { hasEnded = false } = {}): Promise<void> {
    const values = hasEnded ? removeEndedValues(stage) : removeValues(stage);
    const send = (...success: Init<api.RequestOp>[]): Promise<api.TxnResponse> =>
      this.#calls.persist(() => this.#calls.send({ compare: [this.#sameRecord()], success }));
    // The token is newer than the values, and would pass for a value of a later stage.
    if (stage.parts) await send(removeKey(tokenKeyOf(stage)));
    const { succeeded } = await send(values, removeRecord(stage)).catch(async (error: unknown) => {
      if (!(error instanceof StatusError && deletesTooMany(error))) throw error;
      await eachPart(stage.changes, (part) =>
        send(...part.map(({ key }) => removeValue(stage, key))),
      );
      return send(removeRecord(stage));
    });
    if (!succeeded) {
      // An attempt whose answer was lost may have been applied. Or another command has gone on.
      const { record, revision } = await this.#read();
      if (record !== undefined) throw new StageEnded("stage");
      const open = await this.#calls.persist(() => ifOpen(this.#calls.read, stage, revision));
      if (open === undefined && !hasEnded) throw new StageEnded("key");
    }
    this.#record = undefined;
  }

  async #checkEnd(subject: Subject): Promise<Stage> {
    const stage = { ...subject.stage, valuesRevision: this.#record!.modRevision };
    // A policy counts only deletes of keys that exist, so `previewWrites` has missed the values.
    const deletes = closingSteps(subject).filter((step) => "requestDeleteRange" in step);
    const refusal = await this.#calls.persist(() =>
      preview(this.#calls, (ask) => commitSteps(ask, deletes)),
    );
    if (refusal === undefined || !deletesTooMany(refusal)) return stage;
    await this.remove(stage);
    throw new Refused({ kind: "endRefused", reason: refusal.message });
  }

  async #storeInParts({ stage: storing, files }: Subject): Promise<Stage> {
    const valuesRevision = await this.partWriter(storing)
      .storeValues(files)
      .catch(async (error: unknown) => {
        if (error instanceof Refused) await this.remove(storing);
        throw error instanceof PartFailed ? new StageEnded("stage") : error;
      });
    const stage: Stage = { ...storing, valuesRevision, parts: { kind: "stored" } };
    // A machine notices only a write that comes after the last part.
    const { read } = this.#calls;
    const stored = await this.#calls.persist(() => filesOfStage(read, { stage, revision: 0 }));
    if (stored.some((file, at) => !isSameValue(file.staged, files[at]!.staged)))
      throw new Refused({ kind: "fileChanged" });
    await this.write(stage);
    return stage;
  }

  async #store(stage: Stage, send: () => Promise<number | undefined>): Promise<void> {
    const value = encodeStage(stage);
    const modRevision = await this.#calls.persist(send);
    // An attempt whose answer was lost may have been applied.
    const record = modRevision === undefined ? (await this.#read()).record : { value, modRevision };
    if (!isSameValue(record?.value, value)) throw new StageEnded("stage");
    this.#record = record;
  }

  #sameRecord(): Init<api.Compare> {
    if (this.#record === undefined) return hasRevision(this.#recordKey, 0);
    return hasValue(this.#recordKey, this.#record.value);
  }

  /** For a large request, which a comparison of the record's bytes would make grow with the fleet. */
  #sameRevision(): Init<api.Compare> {
    return hasRevision(this.#recordKey, this.recordRevision);
  }

  #read(): Promise<Found & { readonly record: api.KeyValue | undefined }> {
    const { read } = this.#calls;
    return this.#calls.persist(async () => {
      const { kvs, header } = await read({ key: anyTextToBytes(this.#recordKey) });
      const [[record], { revision }] = [kvs, header];
      const stage = record && decodeStage(this.#name, record);
      const open = stage && (await ifOpen(read, stage, revision));
      const isUnknown = record !== undefined && stage === undefined;
      return { revision, record, open, ended: open ? undefined : stage, isUnknown };
    });
  }
}
