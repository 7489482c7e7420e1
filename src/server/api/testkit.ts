import { concatBytes, copyBytes } from "../../common/base/index.ts";
import {
  type Caller,
  callerOf,
  CallHooks,
  type Message,
  Metadata,
  type ServerCall,
} from "../../wire/grpc/index.ts";
import type { Failure } from "../../wire/proto/index.ts";

function ignore(): void {}

/**
 * A call for tests, without a network. It keeps what the server sends, and is full at `bytesMax`.
 */
export class FakeCall implements ServerCall {
  readonly path: string;
  readonly metadata: Metadata;
  readonly caller: Caller;
  readonly deadlineMs = undefined;
  context: unknown = undefined;
  readonly hooks = new CallHooks();
  onMessage: ServerCall["onMessage"] = ignore;
  onHalfClose: ServerCall["onHalfClose"] = ignore;
  onClose: ServerCall["onClose"] = ignore;
  onDrain: ServerCall["onDrain"] = ignore;
  readonly sent: Uint8Array[] = [];
  bufferedBytes = 0;
  bytesMax = Number.POSITIVE_INFINITY;
  ended: Failure | undefined;
  readonly #over = Promise.withResolvers<Failure>();

  constructor(path: string, metadata: Readonly<Record<string, string>> = {}) {
    this.path = path;
    this.metadata = new Metadata(Object.entries(metadata));
    this.caller = callerOf("test", this.metadata);
  }

  get isOpen(): boolean {
    return this.ended === undefined;
  }

  /** Resolves when the server has ended the call. */
  get over(): Promise<Failure> {
    return this.#over.promise;
  }

  whenCapacity(work: () => void): void {
    if (this.isOpen) work();
  }

  reply(message: Message): void {
    this.send(message);
    this.end({ code: 0, message: "" });
  }

  send(message: Message): boolean {
    if (!this.isOpen) return false;
    const bytes = message instanceof Uint8Array ? copyBytes(message) : concatBytes(message);
    this.sent.push(bytes);
    this.hooks.sent(message);
    this.bufferedBytes += bytes.length;
    return this.bufferedBytes < this.bytesMax;
  }

  end(status: Failure): void {
    if (!this.isOpen) return;
    this.ended = status;
    this.#over.resolve(status);
    this.hooks.ended(status);
    this.onClose(status);
  }
}
