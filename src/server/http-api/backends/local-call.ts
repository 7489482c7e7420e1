import { StatusError } from "../../../client/core/index.ts";
import {
  type Caller,
  CallHooks,
  CANCELED,
  Code,
  type GrpcStatus,
  type Message,
  messageLength,
  type Metadata,
  type MethodStats,
  OK,
  type Ownership,
  type ServerCall,
} from "../../../wire/grpc/index.ts";
import { kept } from "../../grpc-and-json/index.ts";
import type { Requester } from "./backend.ts";

/** With this many unread bytes, the member stops sending: a watch then keeps only its position. */
const UNREAD_BYTES_MAX = 256 * 1024;

interface LocalCallOptions {
  readonly path: string;
  readonly metadata: Metadata;
  readonly caller: Caller;
  readonly requester: Requester;
  readonly stats: MethodStats | undefined;
}

/** Both ends of a call within the process: a `ServerCall` whose answers are read with `next`. */
export class LocalCall implements ServerCall {
  readonly path: string;
  readonly metadata: Metadata;
  readonly caller: Caller;
  readonly deadlineMs = undefined;
  /** Bytes of the unread messages. */
  bufferedBytes = 0;
  context: unknown;
  readonly hooks: CallHooks;
  onMessage: ServerCall["onMessage"] = ignore;
  onHalfClose: ServerCall["onHalfClose"] = ignore;
  onClose: ServerCall["onClose"] = ignore;
  onDrain: ServerCall["onDrain"] = ignore;
  readonly #requester: Requester;
  readonly #unread: Message[] = [];
  #isFull = false;
  #status: GrpcStatus | undefined;
  #wake: () => void = ignore;

  constructor({ path, metadata, caller, requester, stats }: LocalCallOptions) {
    this.path = path;
    this.metadata = metadata;
    this.caller = caller;
    this.#requester = requester;
    this.hooks = new CallHooks(stats);
    requester.signal.addEventListener("abort", this.cancel);
  }

  // --- The caller's end --------------------------------------------------------------------------

  receive(request: Uint8Array): void {
    if (!this.isOpen) return;
    this.hooks.received(request);
    this.onMessage(request, this);
  }

  halfClose(): void {
    if (this.isOpen) this.onHalfClose(this);
  }

  readonly cancel = (): void => this.end(CANCELED);

  /**
   * The next answer; undefined if the call has ended with the status OK. Rejects with
   * `StatusError`.
   */
  async next(): Promise<Message | undefined> {
    if (this.#isFull && this.#unread.length === 0 && this.isOpen) {
      this.#isFull = false;
      this.onDrain(this);
    }
    if (this.#unread.length === 0 && this.isOpen) {
      await new Promise<void>((resolve) => void (this.#wake = resolve));
    }
    const message = this.#unread.shift();
    if (message !== undefined) this.bufferedBytes -= messageLength(message);
    else if (this.#status!.code !== Code.ok) {
      throw new StatusError(this.#status!.code, this.#status!.message);
    }
    return message;
  }

  // --- The member's end --------------------------------------------------------------------------

  get isOpen(): boolean {
    return this.#status === undefined;
  }

  whenCapacity(work: () => void): void {
    if (!this.isOpen) return;
    const { whenCapacity } = this.#requester;
    if (whenCapacity === undefined) work();
    else whenCapacity(work);
  }

  reply(message: Message, ownership?: Ownership): void {
    this.send(message, ownership);
    this.end(OK);
  }

  send(message: Message, ownership?: Ownership): boolean {
    if (!this.isOpen) return false;
    const length = messageLength(message);
    this.hooks.sent(message);
    this.#unread.push(kept(message, ownership));
    this.bufferedBytes += length;
    this.#isFull ||= this.bufferedBytes >= UNREAD_BYTES_MAX;
    this.#wake();
    return !this.#isFull;
  }

  end(status: GrpcStatus): void {
    if (!this.isOpen) return;
    this.#status = status;
    this.#requester.signal.removeEventListener("abort", this.cancel);
    this.hooks.ended(status);
    this.onClose(status);
    this.#wake();
  }
}

function ignore(): void {}
