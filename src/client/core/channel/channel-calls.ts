import { copyBytes } from "../../../common/base/index.ts";
import type {
  ClientCallEvents,
  GrpcClientCall,
  GrpcStatus,
  Metadata,
} from "../../../wire/grpc/index.ts";
import type { Ownership } from "../../../wire/http2/index.ts";
import { CODE } from "../../../wire/proto/index.ts";
import { type ByteStream, StatusError } from "../calls/connection.ts";

/** Above this many unread bytes, flow control stops the server. */
const UNREAD_BYTES_MAX = 1024 * 1024;

/** Settles a promise by the events of a call with one response. */
export class UnaryEvents implements ClientCallEvents {
  readonly #resolve: (response: Uint8Array) => void;
  readonly #reject: (error: StatusError) => void;
  readonly #ended: () => void;
  #response: Uint8Array | undefined = undefined;
  #responses = 0;

  constructor(
    resolve: (response: Uint8Array) => void,
    reject: (error: StatusError) => void,
    ended: () => void,
  ) {
    this.#resolve = resolve;
    this.#reject = reject;
    this.#ended = ended;
  }

  onMessage(bytes: Uint8Array, ownership: Ownership): void {
    this.#responses++;
    this.#response = keep(bytes, ownership);
  }

  onEnd(status: GrpcStatus, trailers: Metadata): void {
    this.#ended();
    const { code, message, isUnprocessed } = status;
    if (code !== 0)
      this.#reject(new StatusError(code, message, isUnprocessed, detailsIn(trailers)));
    else if (this.#responses === 1) this.#resolve(this.#response!);
    else this.#reject(new StatusError(CODE.internal, cardinality(this.#responses)));
  }
}

/**
 * Returns bytes that the caller may keep: an "owned" message itself, and otherwise a copy. Long
 * messages arrive as "owned", because copying one would block the event loop.
 */
function keep(message: Uint8Array, ownership: Ownership): Uint8Array {
  return ownership === "owned" ? message : copyBytes(message);
}

function detailsIn(trailers: Metadata): Uint8Array | undefined {
  const details = trailers.get("grpc-status-details-bin");
  return details === undefined ? undefined : Buffer.from(details, "latin1");
}

function cardinality(responses: number): string {
  return responses === 0
    ? "cardinality violation: received no response message from non-server-streaming RPC"
    : "cardinality violation: expected <EOF> for non server-streaming RPCs, but received another message";
}

/** A streaming call whose messages are read one at a time. */
export class PulledStream implements ByteStream, ClientCallEvents {
  /** The gRPC call of this stream. `Channel.stream` sets it right after construction. */
  call!: GrpcClientCall;
  readonly #refuse: (message: Uint8Array) => StatusError | undefined;
  readonly #unread: Uint8Array[] = [];
  #unreadBytes = 0;
  #status: GrpcStatus | undefined = undefined;
  #wake: (() => void) | undefined = undefined;

  constructor(refuse: (message: Uint8Array) => StatusError | undefined) {
    this.#refuse = refuse;
  }

  send(message: Uint8Array): void {
    const refusal = this.#refuse(message);
    if (refusal === undefined) this.call.send(message);
    else this.call.cancel(refusal);
  }

  end(): void {
    this.call.halfClose();
  }

  onEnd(status: GrpcStatus): void {
    this.#status = status;
    this.#wake?.();
  }

  cancel(): void {
    this.call.cancel();
  }

  onMessage(bytes: Uint8Array, ownership: Ownership): void {
    this.#unread.push(keep(bytes, ownership));
    this.#unreadBytes += bytes.length;
    if (this.#unreadBytes > UNREAD_BYTES_MAX) this.call.pause();
    this.#wake?.();
  }

  async next(): Promise<Uint8Array | undefined> {
    while (this.#unread.length === 0 && this.#status === undefined) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    const message = this.#unread.shift();
    if (message !== undefined) return this.#read(message);
    if (this.#status!.code === 0) return undefined;
    throw new StatusError(this.#status!.code, this.#status!.message);
  }

  #read(message: Uint8Array): Uint8Array {
    this.#unreadBytes -= message.length;
    if (this.#unreadBytes <= UNREAD_BYTES_MAX) this.call.resume();
    return message;
  }
}
