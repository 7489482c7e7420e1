import { EMPTY_BYTES } from "../../common/base/index.ts";
import {
  type CloseReason,
  Connection,
  type ConnectionHandler,
  type ConnectionOptions,
  EncodedField,
  ErrorCode,
  type HeaderList,
  type Stream,
} from "../http2/index.ts";
import { AnswerQueue } from "./answer-queue.ts";
import type { PlainHandler } from "./call.ts";
import type { StreamHandler } from "./stream-handler.ts";
import { DEADLINE_EXCEEDED, GrpcCall, statusFields } from "./grpc-call.ts";
import { LargeRequests } from "./large-requests.ts";
import { PlainStream } from "./plain-call.ts";
import { type RequestHead, requestHead } from "./request-head.ts";
import type { GrpcService } from "./service.ts";
import { INSTANT_MS } from "./timeout.ts";

interface ServerOptions extends Omit<ConnectionOptions<StreamHandler>, "role" | "handler"> {
  readonly service: GrpcService;
  /** Called when there is output to take, or the connection has closed. */
  readonly wantsFlush: () => void;
  /**
   * Whether this turn of the event loop has time for work that can wait. If the function is not
   * given, work never waits for time.
   */
  readonly mayWork?: () => boolean;
  /** Called when work is queued: `step` has to be called in a later turn. */
  readonly wantsTurn?: () => void;
  /** The client's address, for the log. */
  readonly remote?: () => string;
  /** The server's address, for traces. */
  readonly local?: () => string;
  /** The common name of the client's verified certificate, if callers may be identified by it. */
  readonly commonName?: string | undefined;
  /**
   * Serves requests that are not gRPC. Without it they are refused with status 415, as by grpc-go.
   */
  readonly onPlain?: PlainHandler | undefined;
  /** Gives gRPC requests to `onPlain` as well, because the port does not serve gRPC. */
  readonly isPlainOnly?: boolean;
}

/** The server's end of a gRPC connection. */
export class GrpcServerConnection implements ConnectionHandler<StreamHandler> {
  readonly #http: Connection<StreamHandler>;
  readonly #service: GrpcService;
  readonly #onFlush: () => void;
  readonly #remote: (() => string) | undefined;
  readonly #local: (() => string) | undefined;
  readonly #onPlain: PlainHandler | undefined;
  readonly #isPlainOnly: boolean;
  #nowMs: number;
  readonly commonName: string | undefined;
  readonly answers: AnswerQueue;
  #largeRequests: LargeRequests | undefined = undefined;
  readonly #wantsTurn: (() => void) | undefined;
  /** Bytes of request messages that are incomplete or wait, of all calls. */
  partialBytes = 0;

  constructor(options: ServerOptions) {
    this.#service = options.service;
    this.#onFlush = options.wantsFlush;
    this.#remote = options.remote;
    this.#local = options.local;
    this.#onPlain = options.onPlain;
    this.#isPlainOnly = options.isPlainOnly ?? false;
    this.commonName = options.commonName;
    this.answers = new AnswerQueue({
      hasCapacity: () => this.#http.hasCapacityForAnswer,
      mayWork: options.mayWork,
      wantsTurn: options.wantsTurn,
    });
    this.#wantsTurn = options.wantsTurn;
    this.#nowMs = options.nowMs;
    this.#http = new Connection({ ...options, role: "server", handler: this });
  }

  get remote(): string {
    return this.#remote?.() ?? "";
  }

  get local(): string {
    return this.#local?.() ?? "";
  }

  get closeReason(): CloseReason | undefined {
    return this.#http.closeReason;
  }

  get openCalls(): number {
    return this.#http.openStreams;
  }

  /** Whether the client has sent its preface and settings. */
  get isSettled(): boolean {
    return this.#http.isSettled;
  }

  get hasOutput(): boolean {
    return this.#http.hasOutput;
  }

  get service(): GrpcService {
    return this.#service;
  }

  get http(): Connection<StreamHandler> {
    return this.#http;
  }

  /** Made at first need, because most connections never send a large request. */
  get largeRequests(): LargeRequests {
    return (this.#largeRequests ??= new LargeRequests({
      server: this.#service.largeWrites,
      isMemoryScarce: this.#service.options.isMemoryScarce,
      spareBytes: this.#service.options.spareBytes,
      deadlines: this.#service.deadlines,
      ping: (answered) => this.#http.streamWindows.confirmGrants(() => answered(this.#nowMs)),
      windows: this.#http.streamWindows,
      wantsTurn: this.#wantsTurn,
    }));
  }

  receive(bytes: Uint8Array, nowMs: number, bytesSoft?: number): number {
    this.#nowMs = nowMs;
    return this.#http.receive(bytes, nowMs, bytesSoft);
  }

  /** Whether `step` has work that it can do now. */
  get canStep(): boolean {
    return this.answers.canStep || this.#largeRequests?.canStep === true;
  }

  /** Serves a large request that has waited, or else makes the answer that has waited longest. */
  step(): void {
    if (this.#largeRequests?.canStep) this.#largeRequests.step();
    else this.answers.step();
  }

  /** Whether all output is answers to pings, which can wait for other output. */
  get canWait(): boolean {
    return this.#http.canWait;
  }

  /** Takes all output that can be sent now. */
  takeOutput(): Uint8Array {
    return this.#http.takeOutput();
  }

  /** The socket has sent what `takeOutput` returned last, so the buffer can be reused. */
  reuseOutput(): void {
    this.#http.reuseOutput();
  }

  tick(nowMs: number): void {
    this.#nowMs = nowMs;
    this.#largeRequests?.tick();
    this.#http.tick(nowMs);
  }

  drain(): void {
    this.#http.drain();
  }

  close(text: string): void {
    this.#http.close(ErrorCode.noError, text);
  }

  /** The socket is closed: ends all calls. */
  abort(text: string): void {
    this.#http.abort(text);
  }

  // --- ConnectionHandler -----------------------------------------------------------------------

  head(stream: Stream<StreamHandler>, list: HeaderList, last: boolean): void {
    const head = requestHead(list);
    const plain = this.#onPlain;
    if ((!head.isGrpc || this.#isPlainOnly) && plain !== undefined) {
      const call = new PlainStream(this, stream, list);
      stream.owner = call;
      plain(call);
    } else {
      this.#grpcHead(stream, head);
    }
    if (last) stream.owner?.data(EMPTY_BYTES, 0, 0, true);
  }

  trailers(stream: Stream<StreamHandler>): void {
    stream.owner?.data(EMPTY_BYTES, 0, 0, true);
  }

  data(
    stream: Stream<StreamHandler>,
    bytes: Uint8Array,
    start: number,
    end: number,
    last: boolean,
  ): void {
    stream.owner?.data(bytes, start, end, last);
  }

  reset(stream: Stream<StreamHandler>): void {
    stream.owner?.reset();
  }

  writable(stream: Stream<StreamHandler>): void {
    stream.owner?.writable();
  }

  wantsFlush(): void {
    this.#onFlush();
  }

  peerChanged(): void {}

  #grpcHead(stream: Stream<StreamHandler>, head: RequestHead): void {
    if (head.refusal !== undefined) {
      const { http, status } = head.refusal;
      const httpStatus = new EncodedField(":status", http.toString());
      this.#http.sendHead(stream, [httpStatus, head.contentType, ...statusFields(status)], true);
      return;
    }
    const call = new GrpcCall(this, stream, head);
    stream.owner = call;
    const expired = head.timeoutMs !== undefined && head.timeoutMs < INSTANT_MS;
    const refusal = expired ? DEADLINE_EXCEEDED : this.#service.refuse(head);
    if (refusal !== undefined) return call.end(refusal);
    if (head.timeoutMs !== undefined) {
      call.deadlineMs = this.#nowMs + head.timeoutMs;
      this.#service.deadlines.add(call);
    }
    this.#service.options.onCall(call);
  }
}
