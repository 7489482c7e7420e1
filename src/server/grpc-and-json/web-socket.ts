import { createHash } from "node:crypto";
import type { Socket } from "node:net";
import { destroyAfter } from "../../wire/sockets/index.ts";
import { Body } from "./body.ts";
import { type Exchange, type Fields, Http1Head, type RequestHead } from "./exchange.ts";
import type { Intake, Worker } from "./intake.ts";
import { BUFFERED_BYTES_MAX } from "./part-writer.ts";
import { CLOSE, frameHead, FrameReader, OPCODE } from "./web-socket-frames.ts";

/** Appended to the client's key before it is hashed (RFC 6455 §1.3). */
const GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
const NEWLINE = 0x0a;
/** Bytes that are read at a time. They hold a few dozen messages. */
const PIECE_BYTES = 2048;
/** How long a client may take to read the last bytes of a closed connection. */
const LINGER_MS = 1000;

/** The server's part of a successful handshake. */
export interface Handshake {
  readonly accept: string;
  readonly protocol: string | undefined;
}

/** Whether a request asks for a WebSocket, even if the request is malformed. */
export function isWebSocket(head: RequestHead): boolean {
  return (
    hasToken(head.field("connection"), "upgrade") && hasToken(head.field("upgrade"), WEBSOCKET)
  );
}

const WEBSOCKET = "websocket";

/** Checks a request for a WebSocket. Returns the HTTP status for a malformed one. */
export function handshake(head: RequestHead): Handshake | { readonly status: number } {
  if (head.method !== "GET") return { status: 405 };
  const key = head.field("sec-websocket-key") ?? "";
  if (!hasToken(head.field("sec-websocket-version"), "13")) return { status: 400 };
  if (!/^[A-Za-z0-9+/]{22}==$/.test(key)) return { status: 400 };
  const accept = createHash("sha1")
    .update(key + GUID)
    .digest("base64");
  const isBearer = head.field("sec-websocket-protocol")?.startsWith("Bearer") ?? false;
  return { accept, protocol: isBearer ? "Bearer" : undefined };
}

function hasToken(field: string | undefined, token: string): boolean {
  return (field ?? "").split(",").some((part) => part.trim().toLowerCase() === token);
}

/**
 * A WebSocket as an exchange. The client's messages are the body, with a newline after each. Each
 * line of the response is sent as a message. As in etcd, the server sends a closing frame only
 * after the client's.
 */
export class WebSocketExchange extends Http1Head implements Exchange, Worker {
  onGone = (): void => {};
  onDrain = (): void => {};
  onHalfClosed = (): void => {};
  readonly #socket: Socket;
  readonly #reader: FrameReader;
  /** Bytes that were received and not read yet. */
  #input: Uint8Array = new Uint8Array(0);
  #intake: Intake | undefined;
  #body: Body | undefined;
  #onData: (bytes: Uint8Array) => void = () => {};
  #onMessageEnd: () => void = () => {};
  /** The first frame of a message was sent, and not its last. */
  #isInMessage = false;
  #isOver = false;
  /** The body waits for memory. */
  #isPaused = false;
  /** The socket takes output again, and `onDrain` has not been called yet. */
  #hasDrained = false;

  constructor(head: Http1Head, socket: Socket, { accept, protocol }: Handshake) {
    super(head.request, head.peer, "POST");
    this.connection = head.connection;
    this.#socket = socket;
    const line = protocol === undefined ? "" : `Sec-WebSocket-Protocol: ${protocol}\r\n`;
    socket.write(
      "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n" +
        `Sec-WebSocket-Accept: ${accept}\r\n${line}\r\n`,
    );
    socket.on("drain", () => {
      this.#hasDrained = true;
      this.#intake?.drained(this);
    });
    socket.on("error", () => socket.destroy());
    socket.on("end", () => this.#finish());
    socket.on("close", () => this.#gone());
    this.#reader = new FrameReader({
      data: (piece, isLast) => {
        this.#onData(piece);
        if (isLast) this.#onMessageEnd();
      },
      ping: (payload) => this.#frame(OPCODE.pong, payload, true),
      close: (code) => this.#sayGoodbye(code, ""),
      violation: (reason) => this.#sayGoodbye(CLOSE.protocolError, reason),
    });
  }

  /** Begins to read. `first` is what was already received. */
  start(first: Uint8Array, intake: Intake): void {
    this.#intake = intake;
    const receive = (bytes: Uint8Array): void => {
      this.#input = this.#input.length === 0 ? bytes : Buffer.concat([this.#input, bytes]);
      intake.wake(this, bytes.length);
    };
    this.#socket.on("data", receive);
    receive(first);
  }

  /** Reads some messages, unless the client does not read the answers to earlier ones. */
  step(): boolean {
    if (this.#hasDrained) {
      this.#hasDrained = false;
      this.onDrain();
    }
    if (this.#isOver) return false;
    if (this.#isPaused || this.bufferedBytes >= BUFFERED_BYTES_MAX) {
      this.#socket.pause();
      return false;
    }
    this.#reader.push(this.#input.subarray(0, PIECE_BYTES));
    this.#input = this.#input.subarray(PIECE_BYTES);
    if (this.#input.length > 0) return true;
    if (this.#socket.isPaused()) this.#socket.resume();
    return false;
  }

  pause(): void {
    if (this.#input.length > 0) this.#socket.pause();
  }

  /** Whether the method takes one request, so that the connection closes after the answer. */
  get owesAnswer(): boolean {
    return this.#body !== undefined;
  }

  get bufferedBytes(): number {
    return this.#socket.writableLength;
  }

  /**
   * Yields only `origin`, `referer` and `authorization`, which become the call's metadata. A
   * browser cannot set `Authorization` on a WebSocket, so its value is taken from the cookie
   * `token`, or else from `Sec-WebSocket-Protocol`.
   */
  override *fields(): Iterable<readonly [string, string]> {
    for (const name of ["origin", "referer"]) {
      const value = this.field(name);
      if (value !== undefined) yield [name, value];
    }
    const authorization = this.#authorization();
    if (authorization !== undefined) yield ["authorization", authorization];
  }

  #authorization(): string | undefined {
    const cookie = /(?:^|;\s*)token=([^;]*)/.exec(this.field("cookie") ?? "");
    if (cookie !== null) return `Bearer ${cookie[1]}`;
    const protocol = this.field("sec-websocket-protocol");
    if (protocol === undefined) return undefined;
    const at = protocol.indexOf("Bearer,");
    return at < 0 ? "" : `Bearer ${protocol.slice(at + "Bearer,".length).trim()}`;
  }

  /** The first message is the body of a method that takes one request. */
  readBody(bytesMax: number, done: (body: Uint8Array | string) => void): void {
    if (bytesMax === 0) return done(new Uint8Array(0));
    const body = (this.#body = new Body(bytesMax, {
      pause: (ready) => {
        this.#isPaused = true;
        ready();
      },
      resume: () => {
        this.#isPaused = false;
        this.#intake?.wait(this);
      },
    }));
    this.#onData = (piece) => body.add(piece);
    this.#onMessageEnd = () => {
      this.#onData = this.#onMessageEnd = () => {};
      body.end(() => done(body.whole("websocket: read limit exceeded")));
    };
  }

  readStream(_bytesMax: number, feed: (bytes: Uint8Array) => void): void {
    this.#onData = feed;
    this.#onMessageEnd = () => feed(Uint8Array.of(NEWLINE));
  }

  releaseCapacity(): void {
    this.#body?.release();
  }

  /** `step` already stops reading while the client does not read, so the work need not wait. */
  whenCapacity(work: () => void): void {
    work();
  }

  respond(_status: number, _fields: Fields, body: string): void {
    this.releaseCapacity();
    this.write(`${body}\n`);
    this.end();
  }

  begin(): void {
    this.releaseCapacity();
  }

  write(part: string | Uint8Array): void {
    if (this.#isOver) return;
    const bytes = Buffer.from(part);
    const isLast = bytes.at(-1) === NEWLINE;
    const opcode = this.#isInMessage ? OPCODE.continuation : OPCODE.text;
    this.#frame(opcode, isLast ? bytes.subarray(0, -1) : bytes, isLast);
    this.#isInMessage = !isLast;
  }

  end(): void {
    this.#finish();
  }

  #frame(opcode: number, payload: Uint8Array, isFinal: boolean): void {
    if (this.#isOver) return;
    this.#socket.cork();
    this.#socket.write(frameHead(opcode, payload.length, isFinal));
    if (payload.length > 0) this.#socket.write(payload);
    this.#socket.uncork();
  }

  #sayGoodbye(code: number, reason: string): void {
    const text = Buffer.from(reason);
    const status = code === CLOSE.none ? [] : [code >> 8, code & 0xff];
    this.#frame(OPCODE.close, Buffer.concat([Buffer.from(status), text]), true);
    this.#finish();
    this.onGone();
  }

  #finish(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#socket.end();
    destroyAfter(this.#socket, LINGER_MS);
  }

  #gone(): void {
    this.releaseCapacity();
    this.#isOver = true;
    this.onGone();
  }
}
