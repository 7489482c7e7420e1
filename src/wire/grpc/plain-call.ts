import { EMPTY_BYTES } from "../../common/base/index.ts";
import {
  type Connection,
  EncodedField,
  ErrorCode,
  type HeaderList,
  type Ownership,
  type Stream,
} from "../http2/index.ts";
import type { PlainCall } from "./call.ts";
import { type StreamHandler, ignore } from "./stream-handler.ts";
import type { GrpcServerConnection } from "./server.ts";

/** A request on an HTTP/2 stream that is not a gRPC call. */
export class PlainStream implements PlainCall, StreamHandler {
  readonly #connection: GrpcServerConnection;
  readonly #http: Connection<StreamHandler>;
  readonly #stream: Stream<StreamHandler>;
  readonly #list: HeaderList;
  onData: (bytes: Uint8Array) => void = ignore;
  onEnd: () => void = ignore;
  onCancel: () => void = ignore;
  onDrain: () => void = ignore;
  hasReleasedCapacity = false;

  constructor(connection: GrpcServerConnection, stream: Stream<StreamHandler>, list: HeaderList) {
    this.#connection = connection;
    this.#http = connection.http;
    this.#stream = stream;
    this.#list = list;
  }

  get method(): string {
    return this.#list.get(":method") ?? "";
  }

  get path(): string {
    return this.#list.get(":path") ?? "";
  }

  get remote(): string {
    return this.#connection.remote;
  }

  get fields(): readonly { readonly name: string; readonly value: string }[] {
    return this.#list.fields;
  }

  get isOpen(): boolean {
    return !this.#stream.closed && !this.#stream.localEnded;
  }

  get bufferedBytes(): number {
    return this.#stream.queuedBytes;
  }

  whenCapacity(work: () => void): void {
    if (!this.isOpen) return;
    const { answers } = this.#connection;
    if (!answers.isFull) return answers.add(this, work);
    // The connection does not call a handler for the handler's own reset, so do that here.
    this.#http.reset(this.#stream, ErrorCode.refusedStream);
    this.reset();
  }

  releaseCapacity(): void {
    this.hasReleasedCapacity = true;
    this.yieldCapacity();
  }

  yieldCapacity(): void {
    this.#connection.answers.forget(this);
  }

  pause(): void {
    this.#http.streamWindows.hold(this.#stream);
  }

  resume(): void {
    this.#http.streamWindows.release(this.#stream);
  }

  respond(
    status: number,
    fields: Iterable<readonly [string, string]>,
    options?: { last: boolean },
  ): void {
    const encoded = [new EncodedField(":status", status.toString())];
    for (const [name, value] of fields) encoded.push(new EncodedField(name, value));
    this.#http.sendHead(this.#stream, encoded, options?.last ?? false);
    if (options?.last === true) this.#connection.answers.forget(this);
  }

  write(bytes: Uint8Array, ownership: Ownership = "copy"): boolean {
    this.#http.sendData(this.#stream, EMPTY_BYTES, bytes, ownership);
    return this.#http.canSend(this.#stream);
  }

  end(): void {
    this.#http.sendLastData(this.#stream, EMPTY_BYTES, EMPTY_BYTES);
    this.#connection.answers.forget(this);
  }

  // --- StreamHandler ----------------------------------------------------------------------------

  data(bytes: Uint8Array, start: number, end: number, last: boolean): void {
    if (start < end) this.onData(bytes.subarray(start, end));
    if (last) this.onEnd();
  }

  reset(): void {
    this.#connection.answers.forget(this);
    this.onCancel();
  }

  writable(): void {
    this.onDrain();
  }
}
