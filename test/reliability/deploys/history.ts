/** Each state that the store has had. It uses none of the product's code for stages. */
import { type Client, Deadline, kv, rangesOf } from "../../../src/client/core/index.ts";
import { bytesToText, textToBytes } from "../../../src/common/base/index.ts";
import { sleep } from "../../../src/common/timers/index.ts";
import { type api, type Init, prefixRange } from "../../../src/wire/proto/index.ts";
import { KEY } from "./machine.ts";

const KEYS = [KEY, `rollout-stages/${KEY}/stage`, `rollout-stages/${KEY}/file`];
const ATTEMPTS_MAX = 200;

export interface OpenStage {
  readonly file: string;
  readonly named: readonly string[];
  readonly returned: readonly string[];
  readonly hasFailed: boolean;
}

export interface State {
  readonly revision: number;
  /** The key's file and `modRevision`. */
  readonly file: string | undefined;
  readonly keyRevision: number | undefined;
  readonly stage: OpenStage | undefined;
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
    for (const end = await this.#revision(); this.last.revision < end; )
      this.states.push(await this.#stateAt(this.last.revision + 1));
  }

  async #revision(): Promise<number> {
    return (await this.#read([{ key: textToBytes(KEY), countOnly: true }])).header.revision;
  }

  async #stateAt(revision: number): Promise<State> {
    const { responses } = await this.#read([
      { ...prefixRange(textToBytes("rollout-reports/")), keysOnly: true, revision },
      ...KEYS.map((key) => ({ key: textToBytes(key), revision })),
    ]);
    const [reports, ...others] = rangesOf(responses);
    const [key, record, staged] = others.map(({ kvs }) => kvs[0]);
    const { Base, Batches, Returned, Failure } = JSON.parse(textOf(record) ?? "{}");
    const isOpen = key !== undefined && key.modRevision === Base;
    const stage = { file: textOf(staged)!, returned: Returned, hasFailed: Failure !== undefined };
    return {
      revision,
      file: textOf(key),
      keyRevision: key?.modRevision,
      stage: isOpen ? { ...stage, named: Batches.flat() } : undefined,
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

const textOf = (pair: api.KeyValue | undefined): string | undefined =>
  pair && bytesToText(pair.value);
