/** For tests and benches: a state on a page file that keeps its log and takes snapshots. */
import { hash } from "node:crypto";
import { Arena, textToBytes } from "../../common/base/index.ts";
import { toEnd } from "../../common/base/testkit.ts";
import {
  api,
  CONF_CHANGE_TYPE,
  EMPTY_CONF_STATE,
  encodeConfChange,
  encodeInternalRequest,
  encodeMessage,
  ENTRY_TYPE,
  type Entry,
  type Init,
  REQUEST,
  type Schema,
  Writer,
} from "../../wire/proto/index.ts";
import type { Db } from "../../storage/bolt/index.ts";
import { commitTo, PageFile } from "../../storage/disk/index.ts";
import { assembleState, readState, type State } from "../../state/apply/index.ts";
import { memberToJson } from "../../state/cluster/index.ts";
import { type Fingerprint, fingerprintOf } from "./fingerprint.ts";

export const SETTINGS = {
  leaseTtlSecondsMin: 2,
  learnersMax: 1,
  quotaBytes: 0,
  persistCheckpoints: false,
};
/** 2026-03-01 10:00 UTC. */
export const START_MS = Date.UTC(2026, 2, 1, 10);

/** Applies each request at once and compacts at once, as an idle member does. */
export class Original {
  readonly state: State;
  /** The entries since the last `takeLog`. */
  readonly #log: Entry[] = [];
  /** The stamp of the next entries; 0 for none. */
  nowMs = START_MS;
  readonly #file: PageFile;
  readonly #db: Db;
  readonly #arena = new Arena();

  private constructor(file: PageFile, db: Db) {
    this.#file = file;
    this.#db = db;
    this.state = assembleState(db, {
      ...SETTINGS,
      ttlSecondsMin: SETTINGS.leaseTtlSecondsMin,
      ids: { clusterId: 1n, memberId: 2n },
      quotaBytes: -1,
      tokenTtlMs: 1000,
      compactionBatch: 0,
      clock: () => 0,
      logger: { info: () => {} },
      onRevision: () => {},
    });
    toEnd(readState(this.state, db));
  }

  static async open(path: string): Promise<Original> {
    const file = await PageFile.open(path, { growthBytes: 0 });
    const original = new Original(file, await file.openDb());
    original.addMember(2n);
    original.request(REQUEST.clusterVersionSet, api.ClusterVersionSetRequest, { ver: "3.7.0" });
    return original;
  }

  get revision(): number {
    return this.state.store.currentRevision;
  }

  /** Returns the name of the refusal, if there is one. */
  request<T>(field: number, schema: Schema<T>, request: Init<T>): string | undefined {
    const id = { member: 2, sequence: this.state.appliedIndex + 1 };
    const data = encodeInternalRequest(this.#arena, field, encodeMessage(schema, request), id);
    const entry = this.#append(ENTRY_TYPE.normal, Buffer.concat([data, stamp(this.nowMs)]));
    const applying = this.state.apply(entry, { has: () => false });
    const { error } = "next" in applying ? toEnd(applying) : applying;
    if (this.state.store.compactionsPending > 0) Array.from(this.state.store.runCompaction());
    return error;
  }

  put(key: string | Uint8Array, value: string | Uint8Array, lease = 0n): string | undefined {
    const bytes = (text: string | Uint8Array) => Buffer.from(text);
    return this.request(REQUEST.put, api.PutRequest, {
      key: bytes(key),
      value: bytes(value),
      lease,
    });
  }

  addMember(id: bigint, { isLearner = false } = {}): void {
    const member = { id, name: "", peerUrls: [`http://m${id}:2380`], clientUrls: [], isLearner };
    const type = isLearner ? CONF_CHANGE_TYPE.addLearner : CONF_CHANGE_TYPE.addNode;
    const context = textToBytes(memberToJson(member));
    const data = encodeConfChange({ id: 0n, type, nodeId: id, context });
    const entry = this.#append(ENTRY_TYPE.confChange, data);
    this.state.applyConfChange(entry, () => ({ ...EMPTY_CONF_STATE, voters: [2n] }));
  }

  takeLog(): Entry[] {
    return this.#log.splice(0);
  }

  fingerprint(): Fingerprint {
    return toEnd(fingerprintOf(this.state, this.#db));
  }

  async commit(): Promise<void> {
    this.state.beforeCommit();
    await commitTo(this.#file, this.#db);
  }

  /** What `snapshot save` writes, in pieces. */
  async snapshot(): Promise<AsyncIterable<Uint8Array>> {
    await this.commit();
    const pages = await this.#file.readRaw(0, this.#db.sizeInPages * this.#db.pageSize);
    return inPieces(Buffer.concat([pages, hash("sha256", pages, "buffer")]));
  }

  close(): Promise<void> {
    return this.#file.close();
  }

  #append(type: Entry["type"], data: Uint8Array): Entry {
    this.#log.push({ type, term: 1, index: this.state.appliedIndex + 1, data });
    return this.#log.at(-1)!;
  }
}

/** The last piece is shorter than the digest, so that the digest is split across two pieces. */
async function* inPieces(bytes: Uint8Array): AsyncIterable<Uint8Array> {
  const most = bytes.subarray(0, -7);
  for (let at = 0; at < most.length; at += 100_000) yield most.subarray(at, at + 100_000);
  yield bytes.subarray(-7);
}

/** A second header with the time, as a leader appends it. */
function stamp(timeMs: number): Uint8Array {
  const [header, field] = [new Writer(16), new Writer(16)];
  header.intField(1000, timeMs);
  field.bytesField(REQUEST.header, header.view());
  return field.view();
}
