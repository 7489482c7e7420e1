import { bytesToText } from "../../common/base/index.ts";
import { api } from "../../wire/proto/index.ts";
import type { DeleteResult, Entry, PutResult } from "./api/keys.ts";
import type { Schema } from "./api/schema.ts";
import type { WatchEvent } from "./api/watch.ts";
import { readJson, utf8Of } from "./json.ts";

/** The text is decoded when it is read, because a value may be large and binary. */
class StoredEntry implements Entry {
  readonly key: string;
  readonly keyBytes: Uint8Array;
  readonly bytes: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: bigint | undefined;

  constructor(pair: api.KeyValue) {
    this.key = bytesToText(pair.key);
    this.keyBytes = pair.key;
    this.bytes = pair.value;
    this.createRevision = pair.createRevision;
    this.modRevision = pair.modRevision;
    this.version = pair.version;
    this.lease = pair.lease || undefined;
  }

  get text(): string {
    return bytesToText(this.bytes);
  }

  async json<T>(schema?: Schema<T>): Promise<T> {
    return readJson(this.key, utf8Of(this.key, this.bytes), schema);
  }

  /** For logs. The lease is in hexadecimal, as quordctl shows it. */
  toJSON(): object {
    const { key, text, createRevision, modRevision, version, lease } = this;
    return { key, text, createRevision, modRevision, version, lease: lease?.toString(16) };
  }

  [Symbol.for("nodejs.util.inspect.custom")](): object {
    return this.toJSON();
  }
}

export const entryOf = (pair: api.KeyValue): Entry => new StoredEntry(pair);

export const firstEntry = ({ kvs }: api.Nested<api.RangeResponse>): Entry | undefined =>
  kvs[0] && entryOf(kvs[0]);

export function putResult({ prevKv }: api.Nested<api.PutResponse>, revision: number): PutResult {
  return { revision, previous: prevKv && entryOf(prevKv) };
}

export function deleteResult(
  { deleted, prevKvs }: api.Nested<api.DeleteRangeResponse>,
  revision: number,
): DeleteResult {
  return { revision, deleted, previous: prevKvs.map(entryOf) };
}

export function eventOf({ type, kv, prevKv }: api.Event): WatchEvent {
  const { key: keyBytes, modRevision: revision } = kv;
  const common = {
    key: bytesToText(keyBytes),
    keyBytes,
    revision,
    previous: prevKv && entryOf(prevKv),
  };
  return type === api.EVENT_TYPE.DELETE
    ? { type: "delete", entry: undefined, ...common }
    : { type: "put", entry: entryOf(kv), ...common };
}
