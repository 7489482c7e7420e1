/** Ten thousand watchers of one range: how soon all have all events, and how long the puts take. */
import { api, encodeMessage, prefixRange, Reader } from "../../src/wire/proto/index.ts";
import type { Kind } from "../../test/lib/binaries.ts";
import { quantile } from "../../test/lib/figures.ts";
import { memoryMib } from "../../test/lib/memory.ts";
import { startMember } from "../../test/lib/processes.ts";
import { until } from "../../test/lib/until.ts";
import { WATCH } from "../lib/data.ts";
import { startPuts } from "../lib/puts.ts";
import { secondsOf } from "../lib/usage.ts";
import { Wire } from "../lib/wire.ts";
import type { Round } from "./results.ts";

const CONNECTIONS = 100;
const WATCHERS_EACH = 100;
const WRITER = { prefix: "/watched/", valueBytes: 64, keys: 100, count: 200 };
const TIMEOUT_MS = 60_000;

export async function manyWatchers(kind: Kind, scale: number): Promise<Round> {
  const member = await startMember(kind);
  const wires: Wire[] = [];
  while (wires.length < CONNECTIONS * scale) wires.push(await Wire.connect(member.endpoint));
  const streams = wires.map((wire) => new WatchStream(wire));
  await until(() => streams.every(({ created }) => created === WATCHERS_EACH), TIMEOUT_MS);
  const writer = await startPuts({ endpoint: member.endpoint, ...WRITER });
  const hasAll = ({ events }: WatchStream): boolean => events === WATCHERS_EACH * WRITER.count;
  const seconds = await secondsOf(() => until(() => streams.every(hasAll), TIMEOUT_MS));
  const longestPutMs = quantile((await writer.done).latenciesMs, 1);
  const { peak } = memoryMib(member.pid);
  for (const wire of wires) wire.close();
  await member.kill();
  return { events: { seconds, longestPutMs, memoryMib: peak } };
}

/** Many watchers on one stream. It decodes only what it checks, to leave the cores to the member. */
class WatchStream {
  /** The last revision that each watcher got, by its id. */
  readonly #last = new Map<number, number>();
  created = 0;
  events = 0;

  constructor(wire: Wire) {
    const call = wire.stream(WATCH, (message) => this.#receive(new Reader(message)));
    const createRequest = prefixRange(Buffer.from(WRITER.prefix));
    const request = encodeMessage(api.WatchRequest, { createRequest });
    for (let i = 0; i < WATCHERS_EACH; i++) call.send(request);
  }

  /** A WatchResponse: 2 watch_id, 3 created, 11 events. */
  #receive(response: Reader): void {
    let watchId = 0;
    while (response.next()) {
      if (response.tag === 16) watchId = response.uint();
      else if (response.tag === 24) this.created += Number(response.bool());
      else if (response.tag === 90) this.#event(watchId, response.nested());
      else response.skip();
    }
  }

  /** An Event: 2 kv. A KeyValue: 3 mod_revision. No revision may be missing or come twice. */
  #event(watchId: number, event: Reader): void {
    const pair = seek(event, 18).nested();
    const revision = seek(pair, 24).int();
    const last = this.#last.get(watchId);
    if (last !== undefined && revision !== last + 1) {
      throw new Error(`watcher ${watchId}: revision ${revision} after ${last}`);
    }
    this.#last.set(watchId, revision);
    this.events++;
  }
}

function seek(reader: Reader, tag: number): Reader {
  for (; reader.next(); reader.skip()) if (reader.tag === tag) return reader;
  throw new Error(`an event lacks the tag ${tag}`);
}
