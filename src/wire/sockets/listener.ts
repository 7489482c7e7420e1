import type { Socket } from "node:net";
import { every, type Timer } from "../../common/timers/index.ts";
import type { Address } from "./addresses.ts";
import { keepAlive } from "./keep-alive.ts";
import { type Acceptor, Port, type PortOptions } from "./port.ts";

/** The first bytes of a client that speaks HTTP/2 (RFC 9113 §3.4). */
const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "latin1");

/** The first byte of a client that speaks TLS: the type of a handshake record (RFC 8446 §5.1). */
const TLS_HANDSHAKE = 0x16;

/** The longest time between two checks for connections whose first request is overdue. */
const SWEEP_MS = 1000;

/** The protocol of a connection, known from its first bytes or from the TLS handshake (ALPN). */
export type Protocol = "unknown" | "h2" | "http/1.1";

/**
 * Takes over a connection. `head` is what it has received so far. Call `ready` when the client has
 * sent a complete request head or its HTTP/2 settings. Otherwise the connection is closed after a
 * while.
 */
export type Takeover = (socket: Socket, head: Buffer, ready: () => void) => void;

/**
 * Runs the TLS handshake on a raw connection that has received `head` so far. Calls `admit` with
 * the secure socket, or closes the connection within a time limit of its own.
 */
export type Secure = (
  raw: Socket,
  head: Buffer,
  admit: (socket: Socket, protocol: Protocol) => void,
) => void;

export interface ListenerOptions extends PortOptions {
  /** Sees each new connection first, and may destroy it. */
  readonly onAccept?: (raw: Socket) => void;
  /** Serves HTTP/2 connections. `head` begins with their preface. */
  readonly onHttp2: Takeover;
  /** Serves all other connections. Without this handler they are closed. */
  readonly onHttp1?: Takeover | undefined;
  /**
   * How long a client has to send its first request head or its HTTP/2 settings, counted from the
   * accept, or with TLS from the end of the handshake. Default: a minute, because a pool or a
   * proxy may connect long before it has a request.
   */
  readonly headTimeoutMs?: number;
  /** Runs the TLS handshake of each connection. Without it, connections are not encrypted. */
  readonly secure?: Secure | undefined;
  /** Also serves clients that do not speak TLS, even though `secure` is given. */
  readonly allowsPlain?: boolean;
}

/**
 * Serves the connections of an open `Port`: HTTP/2 and HTTP/1, which it tells apart by the first
 * bytes. It closes connections whose first request takes too long.
 */
export class Listener {
  readonly #options: ListenerOptions;
  readonly #headTimeoutMs: number;
  /**
   * Connections without a complete first request, oldest first, with the time when they are closed.
   */
  readonly #pending = new Map<Socket, number>();
  readonly #sockets = new Set<Socket>();
  /** Runs only while connections are pending. */
  #sweeper: Timer | undefined;
  #port: Acceptor | undefined;

  constructor(options: ListenerOptions) {
    this.#options = options;
    this.#headTimeoutMs = options.headTimeoutMs ?? 60_000;
  }

  /** Opens the port and serves it. Rejects with etcd's text if the address is not available. */
  async listen(address: Address): Promise<void> {
    this.serve(await Port.open(address, this.#options));
  }

  /** Serves a port that is already open. */
  serve(port: Acceptor): void {
    this.#port = port;
    port.serve((socket) => this.#accept(socket));
  }

  /** The port number, which the system chooses if port 0 was requested. */
  get port(): number {
    return this.#port!.number;
  }

  get connections(): number {
    return this.#sockets.size;
  }

  /** Accepts no more connections. Open ones stay open. */
  stop(): void {
    this.#port?.close();
  }

  /** Accepts no more connections, and closes the open ones. */
  close(): void {
    this.stop();
    this.#sweeper?.stop();
    for (const socket of this.#sockets) socket.destroy();
  }

  #accept(raw: Socket): void {
    this.#options.onAccept?.(raw);
    if (raw.destroyed) return;
    this.#sockets.add(raw);
    keepAlive(raw);
    raw.on("close", () => {
      this.#sockets.delete(raw);
      this.#pending.delete(raw);
    });
    // Without a listener, an error of one connection would end the process.
    raw.on("error", () => raw.destroy());
    const { secure, allowsPlain = false } = this.#options;
    if (secure !== undefined && !allowsPlain) return this.#toTls(raw, Buffer.alloc(0), secure);
    this.#awaitHead(raw);
    this.#sniff(raw, secure);
  }

  #toTls(raw: Socket, head: Buffer, secure: Secure): void {
    this.#pending.delete(raw);
    secure(raw, head, (socket, protocol) => this.#admit(socket, protocol));
  }

  #admit(socket: Socket, protocol: Protocol): void {
    if (socket.destroyed) return;
    // As without TLS, a client that has ended its half of the connection still gets its answer.
    socket.allowHalfOpen = true;
    this.#awaitHead(socket);
    socket.on("close", () => this.#pending.delete(socket));
    socket.on("error", () => socket.destroy());
    if (protocol === "h2") this.#toHttp2(socket, Buffer.alloc(0));
    else if (protocol === "http/1.1") this.#toHttp1(socket, Buffer.alloc(0));
    else this.#sniff(socket);
  }

  /** Hands a connection on by its first bytes. With `secure`, these may begin a TLS handshake. */
  #sniff(socket: Socket, secure?: Secure): void {
    let head: Buffer = Buffer.alloc(0);
    const onData = (chunk: Buffer): void => {
      head = head.length === 0 ? chunk : Buffer.concat([head, chunk]);
      const length = Math.min(head.length, PREFACE.length);
      const matches = head.compare(PREFACE, 0, length, 0, length) === 0;
      if (matches && length < PREFACE.length) return;
      socket.off("data", onData);
      socket.off("end", onEnd);
      if (matches) this.#toHttp2(socket, head);
      else if (secure !== undefined && head[0] === TLS_HANDSHAKE) this.#toTls(socket, head, secure);
      // This is a malformed preface. Node's HTTP/1 parser would wait for more input forever.
      else if (head.toString("latin1", 0, 4) === "PRI ") socket.destroy();
      else this.#toHttp1(socket, head);
    };
    const onEnd = (): void => void socket.destroy();
    socket.on("data", onData);
    socket.on("end", onEnd);
  }

  #toHttp2(socket: Socket, head: Buffer): void {
    this.#options.onHttp2(socket, head, () => this.#pending.delete(socket));
  }

  #toHttp1(socket: Socket, head: Buffer): void {
    const { onHttp1 } = this.#options;
    if (onHttp1 === undefined) socket.destroy();
    else onHttp1(socket, head, () => this.#pending.delete(socket));
  }

  #awaitHead(socket: Socket): void {
    this.#pending.set(socket, performance.now() + this.#headTimeoutMs);
    this.#sweeper ??= every(Math.min(SWEEP_MS, this.#headTimeoutMs), () => this.#sweep()).unref();
  }

  #sweep(): void {
    const now = performance.now();
    for (const [socket, deadline] of this.#pending) {
      if (deadline > now) return;
      socket.destroy();
    }
    this.#sweeper?.stop();
    this.#sweeper = undefined;
  }
}
