/** An application behind a proxy. Its gRPC library shares no code with quord, and never retries. */
import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import {
  KV,
  Watch,
  type WatchCreateRequestSchema,
  WatchRequestSchema,
  type WatchResponse,
  WatchResponseSchema,
} from "../../lib/api.ts";
import { Client, type Duplex, pathOf } from "../../lib/grpc.ts";
import { until } from "../../lib/until.ts";
import { metric } from "../../lib/cluster/metrics.ts";

export const bytes = (text: string): Buffer => Buffer.from(text);
export const text = (value: Uint8Array): string => Buffer.from(value).toString();

export class App extends Client {
  /** Resolves with the revision. */
  async put(key: string, value: string, lease = 0n): Promise<number> {
    const request = { key: bytes(key), value: bytes(value), lease };
    return Number((await this.call(KV.method.put, request)).header!.revision);
  }

  async get(key: string, { serializable = false } = {}): Promise<string | undefined> {
    const { kvs } = await this.call(KV.method.range, { key: bytes(key), serializable });
    return kvs[0] && text(kvs[0].value);
  }
}

/** One call of `Watch`, with all that it has received. */
export class WatchStream {
  readonly responses: WatchResponse[] = [];
  /** The status text, once the call has ended. */
  ended: string | undefined;
  readonly #duplex: Duplex;

  constructor(client: Client, metadata: Record<string, string> = {}) {
    const receive = (message: Uint8Array) =>
      this.responses.push(fromBinary(WatchResponseSchema, message));
    this.#duplex = client.duplex(pathOf(Watch.method.watch), receive, {
      metadata,
      end: (_, why) => (this.ended = why),
    });
  }

  /** Creates `count` watchers, and resolves with the last confirmation or refusal. */
  async create(
    value: MessageInitShape<typeof WatchCreateRequestSchema>,
    count = 1,
  ): Promise<WatchResponse> {
    const replies = () => this.responses.filter(({ created }) => created);
    const expected = replies().length + count;
    for (let i = 0; i < count; i++) this.send({ requestUnion: { case: "createRequest", value } });
    await until(() => replies().length === expected);
    return replies().at(-1)!;
  }

  send(request: MessageInitShape<typeof WatchRequestSchema>): void {
    this.#duplex.send(toBinary(WatchRequestSchema, create(WatchRequestSchema, request)));
  }

  /** The revisions of all events so far. */
  get revisions(): number[] {
    return this.responses.flatMap(({ events }) => events.map(({ kv }) => Number(kv!.modRevision)));
  }

  close(): void {
    this.#duplex.cancel();
  }
}

export function watchersAt({ endpoint }: { readonly endpoint: string }): Promise<number> {
  return metric(endpoint, /^etcd_debugging_mvcc_watcher_total/);
}
