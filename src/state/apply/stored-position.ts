import { textToBytes } from "../../common/base/index.ts";
import type { ConfState } from "../../wire/proto/index.ts";
import type { Bucket, Db } from "../../storage/bolt/index.ts";
import { confStateOf } from "../cluster/index.ts";
import type { Correction } from "./audit.ts";

const INDEX = textToBytes("consistent_index");
const TERM = textToBytes("term");
const CONF_STATE = textToBytes("confState");

/**
 * How much of the log the page file holds. The bucket `meta` says so, in the commit that has the
 * data of these entries:
 *
 *   consistent_index  u64be  index of the last applied entry
 *   term              u64be  its term
 *   confState         JSON   the raft configuration after that entry
 */
export class StoredPosition {
  #meta: Bucket;
  #index = 0;
  #term = 0;
  #membersIndex = 0;
  /** A new configuration that is not in the page file yet. */
  #confState: ConfState | undefined;

  constructor(meta: Bucket) {
    this.#meta = meta;
  }

  get index(): number {
    return this.#index;
  }

  get term(): number {
    return this.#term;
  }

  /** The restored member list contains the changes up to this entry, so a replay must skip them. */
  get membersIndex(): number {
    return this.#membersIndex;
  }

  set confState(confState: ConfState) {
    this.#confState = confState;
  }

  restore(): void {
    const index = this.#meta.get(INDEX);
    const term = this.#meta.get(TERM);
    if (index !== undefined) this.#index = readU64(index);
    if (term !== undefined) this.#term = readU64(term);
    this.#membersIndex = this.#index;
  }

  /**
   * Notes that the member list was corrected as of the entry `index`, and has the next commit store
   * raft's configuration for that list. If `index` is the page file's last entry, also stores its
   * term. etcd before 3.5 stored neither. Throws PageMiss.
   */
  correct({ roster, index, term }: Correction): void {
    this.#membersIndex = index;
    this.#confState = confStateOf(roster.members);
    if (index !== this.#index || term === this.#term) return;
    this.#meta.put(TERM, writeU64(term));
    this.#term = term;
  }

  /**
   * Puts the index and term of the last applied entry into the next commit, if the index has grown,
   * and also raft's configuration, if it has changed. Throws PageMiss.
   */
  store(applied: { readonly index: number; readonly term: number }): void {
    if (applied.index > this.#index) {
      this.#meta.put(INDEX, writeU64(applied.index));
      if (applied.term > 0) this.#meta.put(TERM, writeU64(applied.term));
      this.#index = applied.index;
      this.#term = applied.term;
    }
    if (this.#confState !== undefined) {
      this.#meta.put(CONF_STATE, textToBytes(confStateJson(this.#confState)));
      this.#confState = undefined;
    }
  }

  /** Replaces the content by that of `other`, which must not be used afterwards. */
  replaceWith(other: StoredPosition): void {
    this.#meta = other.#meta;
    this.#index = other.#index;
    this.#term = other.#term;
    this.#membersIndex = other.#membersIndex;
    this.#confState = undefined;
  }
}

/** Index of the last entry that a page file holds; 0 for a new file. Throws PageMiss. */
export function storedIndexOf(db: Db): number {
  const index = db.bucket("meta").get(INDEX);
  return index === undefined ? 0 : readU64(index);
}

/** The term of the last entry in a page file; 0 if it has none. Throws PageMiss. */
export function storedTermOf(db: Db): number {
  const term = db.bucket("meta").get(TERM);
  return term === undefined ? 0 : readU64(term);
}

function readU64(bytes: Uint8Array): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, 8);
  return view.getUint32(0) * 0x1_0000_0000 + view.getUint32(4);
}

function writeU64(value: number): Uint8Array {
  const bytes = new Uint8Array(8);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, Math.floor(value / 0x1_0000_0000));
  view.setUint32(4, value % 0x1_0000_0000);
  return bytes;
}

/** The JSON that Go makes of raftpb.ConfState: ids are numbers, empty lists are left out. */
function confStateJson(conf: ConfState): string {
  const fields: string[] = [];
  const list = (name: string, ids: readonly bigint[]) => {
    if (ids.length > 0) fields.push(`"${name}":[${ids.join(",")}]`);
  };
  list("voters", conf.voters);
  list("learners", conf.learners);
  list("voters_outgoing", conf.votersOutgoing);
  list("learners_next", conf.learnersNext);
  fields.push(`"auto_leave":${conf.autoLeave}`);
  return `{${fields.join(",")}}`;
}
