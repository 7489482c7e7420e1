/**
 * A watch that resumes after every broken stream, and records all messages that it receives. Where
 * the server allows it, the watch resumes after the revision in the last header, as APISIX does.
 * Each such header is recorded as a bookmark, so a wrong one is found even if the stream holds.
 */
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { Event_EventType, Watch, type WatchResponse } from "../api.ts";
import { type Duplex, pathOf } from "../grpc.ts";
import type { Change, Span, WatchMessage, Watched } from "../history/index.ts";
import { bytesOf, END, type Failure, pairOf, textOf } from "./calls.ts";
import type { Target } from "./node.ts";

const RECONNECT_MS = 50;
/** The interval between progress requests. */
const PROGRESS_MS = 1_000;

export interface ObserverOptions extends Span {
  readonly by: string;
  /** Returns the node to watch. It is called for each new stream. */
  readonly node: () => Target | undefined;
  readonly from: number;
  /** Whether the node's present program never sends a header that is ahead of its events. */
  readonly hasExactHeaders: (node: Target) => boolean;
  /** Called when a stream fails, or when the server cancels the watch without a compaction. */
  readonly failed: (failure: Failure, node: Target) => void;
}

export class Observer {
  /** The record of the first watch, and a further one for each restart that a compaction forced. */
  readonly watched: (Watched & { messages: WatchMessage[] })[] = [];
  readonly #options: ObserverOptions;
  readonly #ticker: NodeJS.Timeout;
  #stream: Duplex | undefined;
  #node: Target | undefined;
  #next: number;
  #closed = false;
  /** All events up to this revision have been received. */
  reached: number;

  constructor(options: ObserverOptions) {
    this.#options = options;
    this.#next = options.from;
    this.reached = options.from - 1;
    this.#begin(options.from);
    this.#ticker = setInterval(() => this.#askProgress(), PROGRESS_MS);
    this.#connect();
  }

  close(): void {
    this.#closed = true;
    clearInterval(this.#ticker);
    this.#stream?.cancel();
  }

  #begin(from: number): void {
    const { by, key, end } = this.#options;
    this.watched.push({ by, key, ...(end !== undefined && { end }), from, messages: [] });
  }

  #connect(): void {
    if (this.#closed) return;
    const node = this.#options.node();
    if (node === undefined) return this.#connectLater();
    this.#node = node;
    // A node may get another program while the stream connects, or before its last message is read.
    const { hasExactHeaders } = this.#options;
    const wasExact = hasExactHeaders(node);
    const receive = (bytes: Uint8Array) => {
      if (this.#stream === stream) this.#receive(bytes, wasExact && hasExactHeaders(node));
    };
    const stream = node.client.duplex(pathOf(Watch.method.watch), receive, {
      metadata: { hasleader: "true" },
      end: (code, text) => {
        if (this.#stream !== stream) return;
        this.#stream = undefined;
        if (code !== 1) this.#options.failed({ code, text }, node);
        this.#connectLater();
      },
    });
    this.#stream = stream;
    const { key, end } = this.#options;
    const value = {
      key: key === "" ? bytesOf("\0") : bytesOf(key),
      rangeEnd: end === undefined ? new Uint8Array(0) : bytesOf(end === END ? "\0" : end),
      startRevision: BigInt(this.#next),
      progressNotify: true,
    };
    this.#send({ case: "createRequest", value });
  }

  #connectLater(): void {
    setTimeout(() => this.#connect(), RECONNECT_MS);
  }

  #send(requestUnion: { case: "createRequest" | "progressRequest"; value: object }): void {
    const { input } = Watch.method.watch;
    const request = create(input, { requestUnion } as Parameters<typeof create<typeof input>>[1]);
    this.#stream?.send(toBinary(input, request));
  }

  #askProgress(): void {
    this.#send({ case: "progressRequest", value: {} });
  }

  #receive(bytes: Uint8Array, isHeaderExact: boolean): void {
    const answer = fromBinary(Watch.method.watch.output, bytes);
    if (answer.canceled) return this.#canceled(answer);
    if (answer.created) return;
    const changes = answer.events.map(({ type, kv }): Change => {
      const revision = Number(kv!.modRevision);
      const isDelete = type === Event_EventType.DELETE;
      return { revision, key: textOf(kv!.key), pair: isDelete ? undefined : pairOf(kv!) };
    });
    const isByHeader = isHeaderExact || changes.length === 0;
    const bookmark = isByHeader ? Number(answer.header!.revision) : changes.at(-1)!.revision;
    this.watched.at(-1)!.messages.push({ at: performance.now(), changes, bookmark });
    this.reached = Math.max(this.reached, bookmark);
    this.#next = Math.max(this.#next, bookmark + 1);
  }

  /** Compacted events are lost, so a new watch begins at the revision of the compaction. */
  #canceled(answer: WatchResponse): void {
    const compacted = Number(answer.compactRevision);
    if (compacted > 0) {
      this.#next = compacted;
      this.#begin(compacted);
    } else {
      this.#options.failed({ code: -1, text: answer.cancelReason }, this.#node!);
    }
    this.#stream?.cancel();
  }
}
