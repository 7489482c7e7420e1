import type { Socket } from "node:net";
import { after, every, type Timer } from "../../common/timers/index.ts";
import { Http1Connection, type Http1Request } from "../../wire/http1/index.ts";
import { destroyAfter, endText, plainAddress, writeOutput } from "../../wire/sockets/index.ts";
import { tlsClientOf } from "../../wire/tls/index.ts";
import { type OnOverdue, waitWhile } from "./drain.ts";
import { Http1Exchange } from "./exchange.ts";
import type { Intake, Worker } from "./intake.ts";
import type { Web } from "./web.ts";
import { WebSocketExchange } from "./web-socket.ts";

/** A client must send a request completely within this time. */
const REQUEST_MS_MAX = 300_000;
/** How often late requests are checked for. */
const LOOK_MS = 10_000;
/** How long a client may take to read the last bytes of a closed connection. */
const LINGER_MS = 1000;
/**
 * The kernel sends up to this many bytes at once, so a socket that has written no more may be
 * destroyed right away. Of a longer response the kernel may still hold a part, which it discards if
 * the closed socket gets input. Old clients do send a line end after their request.
 */
const FIRST_FLIGHT_BYTES = 8 * 1024;

export interface Http1ServerOptions {
  readonly web: Pick<Web, "serve" | "upgrade" | "serveSocket">;
  readonly intake: Intake;
  readonly onError: (error: unknown) => void;
  /** Closes each connection after its first answer. */
  readonly isOneShot?: boolean;
}

/** Serves HTTP/1.1 on sockets that are known to speak it. */
export class Http1Server {
  readonly options: Http1ServerOptions;
  readonly #connections = new Set<SocketConnection>();
  readonly #ticker: Timer;
  #state: "serving" | "draining" | "drained" = "serving";
  #date = "";
  #dateExpiry: Timer | undefined;

  constructor(options: Http1ServerOptions) {
    this.options = options;
    this.#ticker = every(LOOK_MS, () => this.#look()).unref();
  }

  /** `head` is what the socket has received so far. `ready` is called at the first request. */
  accept(socket: Socket, head: Uint8Array, ready: () => void): void {
    if (this.#state === "drained") return void socket.destroy();
    const connection = new SocketConnection(socket, this, ready);
    this.#connections.add(connection);
    socket.on("close", () => this.#connections.delete(connection));
    connection.start(head);
  }

  /** Whether a request that begins now is the last of its connection. */
  get closesAfterAnswer(): boolean {
    return this.options.isOneShot === true || this.#state !== "serving";
  }

  /**
   * Lets the requests that are under way finish for `graceMs`, and then closes all connections. It
   * does not wait for streams or idle connections. No request begins afterwards, because it could
   * take effect without an answer.
   */
  async drain(graceMs: number, onOverdue?: OnOverdue): Promise<void> {
    this.#state = "draining";
    for (const connection of this.#connections) connection.closeAfterAnswer();
    const isBusy = (): boolean => [...this.#connections].some((one) => one.isBusy);
    await waitWhile(isBusy, graceMs);
    if (isBusy()) await onOverdue?.();
    this.#state = "drained";
    for (const connection of this.#connections) connection.destroy();
    this.close();
  }

  /** Stops the timers. Connections stay open. */
  close(): void {
    this.#ticker.stop();
    this.#dateExpiry?.stop();
  }

  /** The value of the `Date` field, which changes once a second. */
  date(): string {
    if (this.#date === "") {
      this.#date = new Date().toUTCString();
      this.#dateExpiry = after(1000 - (Date.now() % 1000), () => (this.#date = "")).unref();
    }
    return this.#date;
  }

  #look(): void {
    const now = performance.now();
    for (const connection of this.#connections) connection.look(now);
  }
}

/** Joins a socket and a connection of the module `http1`. */
class SocketConnection implements Worker {
  readonly #socket: Socket;
  readonly #remote: string;
  readonly #server: Http1Server;
  readonly #http: Http1Connection;
  #ready: (() => void) | undefined;
  /** When a request was first seen incomplete, or -1. */
  #expectingSince = -1;
  /** The socket belongs to a WebSocket now. */
  #isGivenAway = false;
  #webSocket: WebSocketExchange | undefined;
  /** The last request, until it is over. */
  #exchange: Http1Exchange | undefined;
  #isEnded = false;
  #isFlushing = false;
  /**
   * Work that waits for a turn of the event loop with time left. One request may queue several
   * reads.
   */
  readonly #work: (() => void)[] = [];

  constructor(socket: Socket, server: Http1Server, ready: () => void) {
    this.#socket = socket;
    this.#remote = endText(socket.remoteAddress, socket.remotePort);
    this.#server = server;
    this.#ready = ready;
    this.#http = new Http1Connection({
      onRequest: (request) => {
        if (server.closesAfterAnswer) request.closeAfter();
        this.#serve(request);
      },
      wantsFlush: () => this.#flushSoon(),
      date: () => server.date(),
      unsentBytes: () => socket.writableLength,
    });
  }

  start(head: Uint8Array): void {
    this.#socket.on("data", this.#onData);
    this.#socket.on("drain", this.#onDrain);
    this.#socket.on("end", this.#onEnd);
    this.#socket.on("close", this.#onClose);
    this.#onData(head);
  }

  /**
   * Whether closing the socket now could cost the client an answer. After the last answer, that is
   * so until the client closes its side: see `FIRST_FLIGHT_BYTES`.
   */
  get isBusy(): boolean {
    return this.#webSocket?.owesAnswer ?? (this.#http.owesAnswer || this.#http.isOver);
  }

  closeAfterAnswer(): void {
    this.#http.closeAfterAnswer();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  // --- Worker ------------------------------------------------------------------------------------

  step(): boolean {
    if (this.#isGivenAway) return false;
    const work = this.#work.shift();
    try {
      if (work === undefined) this.#http.step();
      else work();
    } catch (error) {
      this.#server.options.onError(error);
      this.#socket.destroy();
    }
    if (this.#work.length > 0) return true;
    // The next request is read after this answer was sent.
    if (!this.#http.canStep) this.pause();
    return this.#http.canStep;
  }

  pause(): void {
    this.#flush();
    if (this.#isGivenAway) return;
    if (this.#http.isFull) this.#socket.pause();
    else if (this.#socket.isPaused()) this.#socket.resume();
  }

  /** Disconnects a client that takes too long to send a request. */
  look(nowMs: number): void {
    if (!this.#http.isExpecting) this.#expectingSince = -1;
    else if (this.#expectingSince < 0) this.#expectingSince = nowMs;
    else if (nowMs - this.#expectingSince >= REQUEST_MS_MAX) this.#socket.destroy();
  }

  // --- Socket ------------------------------------------------------------------------------------

  readonly #onData = (bytes: Uint8Array): void => {
    this.#http.receive(bytes);
    // The first head has a time limit, so it does not wait behind other connections.
    this.#server.options.intake.wake(this, this.#ready === undefined ? bytes.length : 0);
  };

  readonly #onDrain = (): void => this.#server.options.intake.drained(this);

  readonly #onEnd = (): void => {
    const { intake } = this.#server.options;
    this.#http.end();
    intake.whenTime(() => intake.wake(this));
  };

  readonly #onClose = (): void => {
    this.#work.length = 0;
    this.#http.abort();
    this.#endExchange();
  };

  readonly #whenCapacity = (work: () => void): void => {
    const { intake } = this.#server.options;
    if (intake.hasTime) return work();
    this.#work.push(work);
    intake.wait(this);
  };

  #flushSoon(): void {
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    queueMicrotask(() => this.#server.options.intake.wake(this));
  }

  /** Writes the output. When the socket has sent all of it, the next request may begin. */
  #flush(): void {
    this.#isFlushing = false;
    if (this.#isGivenAway) return;
    const socket = this.#socket;
    writeOutput(socket, this.#http);
    if (this.#http.hasOutput || socket.writableNeedDrain) return;
    if (this.#exchange?.request.isOpen === false) this.#endExchange();
    this.#http.left();
    if (this.#http.isOver) this.#end();
  }

  #endExchange(): void {
    const exchange = this.#exchange;
    this.#exchange = undefined;
    exchange?.onOver();
  }

  #end(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    const socket = this.#socket;
    // A TLS socket never counts as short: it has yet to write its last record.
    const isShort = socket.bytesWritten <= FIRST_FLIGHT_BYTES && !("encrypted" in socket);
    const isSent = isShort && socket.writableLength === 0;
    if (isSent && this.#http.isClientDone) return void socket.destroy();
    socket.end();
    // Reads on, because closing a socket with unread input would discard the answer.
    socket.resume();
    destroyAfter(socket, LINGER_MS);
  }

  // --- Requests ----------------------------------------------------------------------------------

  #serve(request: Http1Request): void {
    this.#ready?.();
    this.#ready = undefined;
    const { web, intake } = this.#server.options;
    if (request.head.target === "*") return answerStar(request);
    const exchange = new Http1Exchange(request, {
      peer: plainAddress(this.#socket.remoteAddress ?? ""),
      connection: this.#remote,
      tls: tlsClientOf(this.#socket),
      whenCapacity: this.#whenCapacity,
    });
    exchange.disconnect = () => this.destroy();
    this.#exchange = exchange;
    const handshake = web.upgrade(exchange);
    if (handshake === undefined) return web.serve(exchange);
    const first = request.takeOver();
    this.#giveAway();
    const socket = new WebSocketExchange(exchange, this.#socket, handshake);
    this.#webSocket = socket;
    web.serveSocket(socket);
    socket.start(first, intake);
  }

  #giveAway(): void {
    this.#isGivenAway = true;
    this.#socket.off("data", this.#onData);
    this.#socket.off("drain", this.#onDrain);
    this.#socket.off("end", this.#onEnd);
    this.#socket.off("close", this.#onClose);
  }
}

/** Answers a request with the target `*` as Go's server does. */
function answerStar(request: Http1Request): void {
  const isAsked = request.head.method === "OPTIONS";
  if (!isAsked) request.closeAfter();
  request.respond(isAsked ? 200 : 400, {}, new Uint8Array(0));
}
