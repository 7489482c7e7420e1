import { EMPTY_BYTES, type Slices } from "../../common/base/index.ts";
import {
  type CallHandler,
  DEADLINE_EXCEEDED,
  INSTANT_MS,
  type MethodStats,
} from "../../wire/grpc/index.ts";
import { CODE, fail, jsonToProtobuf } from "../../wire/proto/index.ts";
import { METHODS } from "../api/index.ts";
import { TOO_MANY_BODIES } from "./body.ts";
import type { Exchange, Fields } from "./exchange.ts";
import { GatewayCall } from "./gateway-call.ts";
import { gatewayMetadata, gatewayTimeoutMs } from "./gateway-metadata.ts";
import { type Route, ROUTES } from "./gateway-routes.ts";
import { Intake } from "./intake.ts";
import { JsonReply } from "./json-reply.ts";
import { RequestStream } from "./request-stream.ts";

/** Parsing a body longer than this takes milliseconds, so it waits for `Exchange.whenCapacity`. */
const AT_ONCE_BYTES = 64 * 1024;

export interface GatewayOptions {
  readonly onCall: CallHandler;
  /** The longest request message of gRPC. */
  readonly messageBytesMax: number;
  readonly stats?: ReadonlyMap<string, MethodStats>;
}

/** Serves the JSON API under /v3/: each request becomes a call. */
export class Gateway {
  readonly #onCall: CallHandler;
  readonly #messageBytesMax: number;
  readonly #bodyBytesMax: number;
  readonly #stats: ReadonlyMap<string, MethodStats> | undefined;
  /**
   * Schedules the parsing of requests. Each request gets its first slice at once. Those that need
   * more take turns, with one slice for all of them in each turn of the event loop.
   */
  readonly #reading = new Intake({ turnIsSpent: () => true, soon: setImmediate });

  constructor(options: GatewayOptions) {
    this.#onCall = options.onCall;
    this.#stats = options.stats;
    this.#messageBytesMax = options.messageBytesMax;
    // A request is longer as JSON with base64, so twice the limit is allowed. etcd reads bodies of
    // any length.
    this.#bodyBytesMax = 2 * options.messageBytesMax;
  }

  /** `fields` are sent with every response. */
  serve(exchange: Exchange, path: string, fields: Fields): void {
    const reply = new JsonReply(exchange, fields);
    const route = ROUTES.get(path);
    if (route === undefined || exchange.method !== "POST") {
      exchange.readBody(0, () => {
        if (route === undefined) reply.fail({ code: CODE.notFound, message: "Not Found" });
        else reply.fail({ code: CODE.unimplemented, message: "Method Not Allowed" });
      });
    } else if (route.type === "bidi_stream") this.#serveStream(route, exchange, reply);
    else this.#serveOne(route, exchange, reply);
  }

  /** Serves a method that takes one request: the first JSON value of the body. */
  #serveOne(route: Route, exchange: Exchange, reply: JsonReply): void {
    exchange.readBody(this.#bodyBytesMax, (body) => {
      if (typeof body === "string") return refuseBody(reply, body);
      const slices = this.#serveBody(route, exchange, reply, body);
      let isGone = false;
      exchange.onGone = () => (isGone = true);
      const step = () => !isGone && slices.next().done !== true;
      const serve = () => this.#reading.wake({ step, pause: () => {} });
      if (body.length > AT_ONCE_BYTES) exchange.whenCapacity(serve);
      else serve();
    });
  }

  *#serveBody(route: Route, exchange: Exchange, reply: JsonReply, body: Uint8Array): Slices<void> {
    const timeoutMs = gatewayTimeoutMs(exchange);
    if (timeoutMs === null) return refuseTimeout(exchange, reply);
    let isHalfClosed = false;
    exchange.onHalfClosed = () => (isHalfClosed = true);
    const read = yield* jsonToProtobuf(route.request, body);
    if (read.kind === "error") {
      return reply.fail({ code: CODE.invalidArgument, message: read.text });
    }
    const call = this.#begin(route, exchange, reply, timeoutMs);
    // A stream, or a call for a lock or an election, may stay open for long. So it gives back the
    // memory of its body and its place among the answers that the connection works on.
    if (route.type !== "unary" || METHODS.get(route.path)?.kind === "waiting")
      exchange.releaseCapacity();
    const message = read.kind === "message" ? read.message : EMPTY_BYTES;
    if (call.isOpen) this.#receive(call, message);
    if (call.isOpen) call.onHalfClose(call);
    // Repeats a half-close that came during parsing, before the call was listening for it.
    if (isHalfClosed) exchange.onHalfClosed();
  }

  /** Serves a method that takes many requests. The call begins with the first bytes of the body. */
  #serveStream(route: Route, exchange: Exchange, reply: JsonReply): void {
    const timeoutMs = gatewayTimeoutMs(exchange);
    let requests: RequestStream | undefined;
    const begun = () =>
      (requests ??= this.#requestsOf(
        route,
        exchange,
        this.#begin(route, exchange, reply, timeoutMs ?? undefined),
      ));
    exchange.readStream(
      this.#bodyBytesMax,
      (bytes) => {
        if (timeoutMs !== null) begun().push(bytes);
      },
      (problem) => {
        if (problem !== undefined) return refuseBody(reply, problem);
        if (timeoutMs === null) return refuseTimeout(exchange, reply);
        begun().end();
      },
    );
  }

  #requestsOf(route: Route, exchange: Exchange, call: GatewayCall): RequestStream {
    const options = { schema: route.request, bytesMax: this.#bodyBytesMax, intake: this.#reading };
    return new RequestStream(options, {
      isOpen: () => call.isOpen,
      unreadBytes: () => call.bufferedBytes,
      message: (message) => this.#receive(call, message),
      end: () => {
        exchange.releaseCapacity();
        call.onHalfClose(call);
      },
      overflow: () => call.end(fail("tooManyRequests")),
    });
  }

  #begin(
    route: Route,
    exchange: Exchange,
    reply: JsonReply,
    timeoutMs: number | undefined,
  ): GatewayCall {
    const metadata = gatewayMetadata(exchange);
    const stats = this.#stats?.get(route.path);
    const call = new GatewayCall({ route, reply, metadata, timeoutMs, stats });
    if (timeoutMs !== undefined && timeoutMs < INSTANT_MS) call.end(DEADLINE_EXCEEDED);
    else this.#onCall(call);
    return call;
  }

  /** Refuses a message that is too long in the same way as gRPC. */
  #receive(call: GatewayCall, message: Uint8Array): void {
    const max = this.#messageBytesMax;
    if (message.length <= max) return call.receive(message);
    const text = `grpc: received message larger than max (${message.length} vs. ${max})`;
    call.end({ code: CODE.resourceExhausted, message: text });
  }
}

function refuseBody(reply: JsonReply, message: string): void {
  const code = message === TOO_MANY_BODIES ? CODE.resourceExhausted : CODE.invalidArgument;
  reply.fail({ code, message });
}

function refuseTimeout(exchange: Exchange, reply: JsonReply): void {
  const message = `invalid grpc-timeout: ${exchange.field("grpc-timeout")}`;
  reply.fail({ code: CODE.invalidArgument, message });
}
