/** Each state that the store has had. It uses none of the product's code for stages. */
import { inflateSync } from "node:zlib";
import { type Client, Deadline, kv, rangesOf } from "../../../src/client/core/index.ts";
import { bytesToText, textToBytes } from "../../../src/common/base/index.ts";
import { sleep } from "../../../src/common/timers/index.ts";
import { type api, type Init, prefixRange } from "../../../src/wire/proto/index.ts";
import { FOLDER, KEY } from "./machine.ts";

const ATTEMPTS_MAX = 200;
export const PROGRESS_RECORD = `${FOLDER}/.quord-progress-1/`;

interface Change {
  readonly Key: string;
  readonly Base: number;
}

export interface OpenStage {
  readonly file: string;
  readonly named: readonly string[];
  readonly returned: readonly string[];
  readonly hasFailed: boolean;
  /** Whether the key `settings`, which each machine follows, has lost its base revision. */
  readonly isOvertaken: boolean;
  readonly ask: string | undefined;
}

export interface State {
  readonly revision: number;
  /** The key's file and `modRevision`. */
  readonly file: string | undefined;
  readonly keyRevision: number | undefined;
  readonly stage: OpenStage | undefined;
  /** Whether the folder has a progress record. */
  readonly isHalfWritten: boolean;
  /** The names of the versions that the other keys have, such as `f3`. */
  readonly versions: ReadonlySet<string>;
  readonly reporting: ReadonlySet<string>;
  /** Whether a restore has led to this state, and not a write. */
  readonly isRestored: boolean;
}

/** One call runs at a time. */
export class History {
  /** In the order of time, so the states that a restore has undone stay. */
  readonly states: State[] = [];
  readonly #client: Client;

  constructor(client: Client) {
    this.#client = client;
  }

  get last(): State {
    return this.states.at(-1)!;
  }

  /** Goes on from the present state, as is needed at first and after a restore. */
  async begin(): Promise<void> {
    const state = await this.#stateAt(await this.#revision());
    this.states.push({ ...state, isRestored: this.states.length > 0 });
  }

  /** Adds the state of each revision up to the present one. */
  async catchUp(): Promise<void> {
    for (const end = await this.#revision(); this.last.revision < end;)
      this.states.push(await this.#stateAt(this.last.revision + 1));
  }

  async #revision(): Promise<number> {
    return (await this.#read([{ key: textToBytes(KEY), countOnly: true }])).header.revision;
  }

  async #stateAt(revision: number): Promise<State> {
    const { responses } = await this.#read([
      { ...prefixRange(textToBytes("rollout-reports/")), keysOnly: true, revision },
      { ...prefixRange(textToBytes(FOLDER)), revision },
      { ...prefixRange(textToBytes("rollout-stages/")), revision },
      { key: textToBytes(`rollout-values/${KEY}`), revision },
    ]);
    const [reports, keys, records, values] = rangesOf(responses);
    const pairs = new Map(keys!.kvs.map((pair) => [bytesToText(pair.key), pair]));
    const key = pairs.get(KEY);
    const record = JSON.parse(textOf(records!.kvs[0]) ?? "{}");
    const changes = changesOf(record);
    const isHalfWritten = pairs.delete(PROGRESS_RECORD);
    const isHalfStored = record.Version === 3 && record.Values === undefined;
    const kept = changes.filter(({ Key, Base }) => (pairs.get(Key)?.modRevision ?? 0) === Base);
    const stage = {
      file: isHalfStored ? record.Note : textOf(values!.kvs[0])!,
      named: record.Batches?.flat(),
      returned: record.Returned,
      hasFailed: record.Failure !== undefined,
      isOvertaken: !kept.some(({ Key }) => Key === KEY),
      ask: record.Ask,
    };
    return {
      revision,
      file: textOf(key),
      keyRevision: key?.modRevision,
      stage: kept.length > 0 || isHalfWritten || isHalfStored ? stage : undefined,
      isHalfWritten,
      versions: new Set(Array.from(pairs.values(), (pair) => textOf(pair)!.split(" ")[0]!)),
      reporting: new Set(reports!.kvs.map((report) => bytesToText(report.key).split("/")[1]!)),
      isRestored: false,
    };
  }

  async #read(ranges: readonly Init<api.RangeRequest>[]): Promise<api.TxnResponse> {
    const success = ranges.map((requestRange) => ({ requestRange }));
    for (let attempt = 1; ; attempt++, await sleep(200)) {
      try {
        return await this.#client.call(kv.txn, { success }, { deadline: Deadline.in(2000) });
      } catch (error) {
        if (attempt === ATTEMPTS_MAX) throw error;
      }
    }
  }
}

function changesOf({ Changes = [] }: { Changes?: Change[] | string }): Change[] {
  if (typeof Changes !== "string") return Changes;
  return JSON.parse(inflateSync(Buffer.from(Changes, "base64")).toString());
}

const textOf = (pair: api.KeyValue | undefined): string | undefined =>
  pair && bytesToText(pair.value);
