import type { Socket } from "node:net";
import type { TLSSocket, TLSSocketOptions } from "node:tls";
import { errnoWord } from "../../common/base/index.ts";
import { after, type Timer } from "../../common/timers/index.ts";
import { endText } from "../sockets/index.ts";
import type { Handshake, HandshakeQueue } from "./handshake-queue.ts";
import { tls } from "./late-modules.ts";
import { emitAllErrors, setReading } from "./node-internals.ts";
import { prepareAlert, type SendAlert } from "./alert.ts";
import { tlsText } from "./text.ts";

/** A client that sends more than one full record before its handshake begins is disconnected. */
const HELLO_BYTES_MAX = 5 + 16 * 1024;

export interface ServerHandshakeOptions {
  readonly queue: HandshakeQueue;
  /**
   * Limit for the client's first byte, and again for the handshake. Time in the queue is not
   * counted.
   */
  readonly timeoutMs: number;
  /** Looks for changed files, before the handshake joins the queue. Must end, and never reject. */
  readonly refresh: () => Promise<void>;
  /** Called when the handshake begins, so that it uses the newest files. */
  readonly socketOptions: () => TLSSocketOptions;
  /** The handshake is complete. The client's certificate may still be one that nobody trusts. */
  readonly onSecure: (socket: TLSSocket, endWithAlert: SendAlert) => void;
  /** The connection has been closed. `reason` is in Go's words. */
  readonly onFailed: (reason: string, socket: TLSSocket | undefined) => void;
}

/** Takes an accepted connection through the queue of handshakes, and through its own handshake. */
export class ServerHandshake implements Handshake {
  readonly #raw: Socket;
  readonly #options: ServerHandshakeOptions;
  /**
   * Go's prefix for read errors, with both addresses. It is computed early, because a closed socket
   * no longer knows its addresses.
   */
  readonly #way: string;
  /** Input from before `begin`. */
  #hello: Buffer = Buffer.alloc(0);
  #socket: TLSSocket | undefined;
  #deadline: Timer | undefined;
  #isOver = false;

  constructor(raw: Socket, options: ServerHandshakeOptions) {
    this.#raw = raw;
    this.#options = options;
    const local = endText(raw.localAddress, raw.localPort);
    this.#way = `read tcp ${local}->${endText(raw.remoteAddress, raw.remotePort)}`;
  }

  /**
   * Waits for the client's first bytes, and then joins the queue. `head` is what the connection has
   * received so far. A client that sends nothing is closed after the timeout.
   */
  start(head: Buffer): void {
    const raw = this.#raw;
    // Otherwise Node would wait for the rest of a handshake after the client has disconnected.
    raw.allowHalfOpen = false;
    raw.on("data", this.#onData);
    raw.on("error", this.#onError);
    raw.on("close", () => this.#fail(raw.bytesRead > 0 ? "unexpected EOF" : "EOF"));
    if (head.length > 0) this.#onData(head);
    else this.#startDeadline();
  }

  begin(): void {
    const raw = this.#raw;
    if (raw.destroyed || raw.readableEnded) return;
    this.#startDeadline();
    raw.off("data", this.#onData).pause().unshift(this.#hello);
    this.#hello = Buffer.alloc(0);
    try {
      this.#socket = new (tls().TLSSocket)(raw, this.#options.socketOptions());
    } catch (error) {
      return this.#onError(error as Error);
    }
    const socket = this.#socket;
    emitAllErrors(socket);
    socket.on("error", this.#onError);
    const sendAlert = prepareAlert(raw, socket, "server");
    const endWithAlert = (alert: number): void => {
      sendAlert(alert);
      socket.destroy();
    };
    socket.once("secure", () => {
      if (this.#finish()) this.#options.onSecure(socket, endWithAlert);
    });
  }

  suspend(): void {
    setReading(this.#raw, { isReading: false });
  }

  resume(): void {
    setReading(this.#raw, { isReading: true });
  }

  drop(): void {
    this.#fail("tls: too many handshakes");
  }

  readonly #onData = (chunk: Buffer): void => {
    const isFirst = this.#hello.length === 0;
    this.#hello = Buffer.concat([this.#hello, chunk]);
    if (this.#hello.length > HELLO_BYTES_MAX) return this.#fail("tls: oversized record received");
    if (!isFirst) return;
    this.#deadline?.stop();
    const { refresh, queue } = this.#options;
    void refresh().then(() => this.#isOver || queue.join(this));
  };

  readonly #onError = (error: NodeJS.ErrnoException): void => {
    const word = errnoWord(error.code);
    if (word !== undefined) this.#fail(`${this.#way}: read: ${word}`);
    else this.#fail(tlsText(error) ?? error.message);
  };

  #startDeadline(): void {
    this.#deadline = after(this.#options.timeoutMs, () => this.#fail(`${this.#way}: i/o timeout`));
  }

  #fail(reason: string): void {
    (this.#socket ?? this.#raw).destroy();
    if (this.#finish()) this.#options.onFailed(reason, this.#socket);
  }

  /** Marks the handshake as over, and leaves the queue. Returns false if it was over already. */
  #finish(): boolean {
    if (this.#isOver) return false;
    this.#isOver = true;
    this.#deadline?.stop();
    this.#options.queue.leave(this);
    return true;
  }
}
