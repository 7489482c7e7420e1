/**
 * Summaries of the state that travel with heartbeats and their answers. A summary is the only entry
 * of such a message, where raft and etcd ignore entries:
 *
 *   term   the version of the summary, as in the path of `peer/state-summary.ts`
 *   index  the applied index
 *   data   revision, keys, leases and auth, each a float64 in big endian
 */
import { allocBytes } from "../../../common/base/index.ts";
import { ENTRY_TYPE, type Entry, type Message } from "../../../wire/proto/index.ts";
import type { StateSummary } from "../ports.ts";
import type { StateHistory } from "./state-history.ts";

const VERSION = 1;
const DATA_BYTES = 32;

export class HeartbeatSummaries {
  readonly #history: Pick<StateHistory, "latest">;
  readonly #told = new Set<bigint>();
  #heard = new Map<bigint, StateSummary>();

  constructor(history: Pick<StateHistory, "latest">) {
    this.#history = history;
  }

  /** Has the next message to each member carry a summary. */
  tellAgain(): void {
    this.#told.clear();
  }

  /** Adds this member's summary to a heartbeat or an answer, if the receiver is due to get it. */
  addTo(m: Message): Message {
    if (this.#told.has(m.to)) return m;
    this.#told.add(m.to);
    const { latest } = this.#history;
    return latest === undefined ? m : { ...m, entries: [encode(latest)] };
  }

  /** Takes a heartbeat or an answer of another member. */
  received({ from, entries }: Message): void {
    const summary = entries.length === 1 ? decode(entries[0]!) : undefined;
    if (summary !== undefined) this.#heard.set(from, summary);
  }

  /** The last summary of each member that has sent one since the previous call, by member id. */
  take(): ReadonlyMap<bigint, StateSummary> {
    const heard = this.#heard;
    this.#heard = new Map();
    return heard;
  }
}

function encode({ index, revision, keys, leases, auth }: StateSummary): Entry {
  const data = allocBytes(DATA_BYTES);
  const view = new DataView(data.buffer, data.byteOffset, DATA_BYTES);
  for (const [at, part] of [revision, keys, leases, auth].entries()) view.setFloat64(8 * at, part);
  return { term: VERSION, index, type: ENTRY_TYPE.normal, data };
}

function decode({ term, index, data }: Entry): StateSummary | undefined {
  if (term !== VERSION || data.length !== DATA_BYTES) return undefined;
  const view = new DataView(data.buffer, data.byteOffset, DATA_BYTES);
  const part = (at: number): number => view.getFloat64(8 * at);
  return { index, revision: part(0), keys: part(1), leases: part(2), auth: part(3) };
}
