/** DNS over TCP (RFC 7766): each message is preceded by its length, in two bytes. */
import type { Socket } from "node:net";
import { after, type Timer } from "../../common/timers/index.ts";
import { UDP_BYTES_MAX } from "../../wire/dns/index.ts";
import type { Responder } from "./responder.ts";

export interface TcpLimits {
  /** At this limit, a new connection closes the one that has gone longest without an answer. */
  readonly connectionsMax: number;
  /**
   * A connection is closed when it has been without an answer for this long: its client is idle,
   * sends a query byte by byte, or does not read.
   */
  readonly idleMs: number;
}

const LIMITS: TcpLimits = { connectionsMax: 256, idleMs: 10_000 };

const LENGTH_BYTES = 2;
/** Enough for the longest name with all usual EDNS options. A longer query ends its connection. */
const QUERY_BYTES_MAX = UDP_BYTES_MAX;
/** After this many answers or bytes, a connection yields, so that the others are served. */
const BATCH = { answersMax: 64, bytesMax: 16 * 1024 } as const;

/** All connections of a server. */
export class TcpConnections {
  readonly #responder: Responder;
  readonly #limits: TcpLimits;
  /** The open connections with their idle timers, the least recently answered first. */
  readonly #open = new Map<Socket, Timer>();

  constructor(responder: Responder, limits: TcpLimits = LIMITS) {
    this.#responder = responder;
    this.#limits = limits;
  }

  /** The socket must allow half-open connections: a client may end its half before it reads. */
  serve(socket: Socket): void {
    if (this.#open.size >= this.#limits.connectionsMax)
      this.#close(this.#open.keys().next().value!);
    socket.on("error", () => this.#close(socket));
    socket.on("close", () => this.#close(socket));
    this.#renew(socket);
    new Connection(socket, this.#responder, () => this.#renew(socket)).start();
  }

  close(): void {
    for (const socket of this.#open.keys()) this.#close(socket);
  }

  #renew(socket: Socket): void {
    this.#forget(socket);
    const timer = after(this.#limits.idleMs, () => this.#close(socket));
    this.#open.set(socket, timer);
  }

  #close(socket: Socket): void {
    this.#forget(socket);
    socket.destroy();
  }

  #forget(socket: Socket): void {
    this.#open.get(socket)?.stop();
    this.#open.delete(socket);
  }
}

/** Answers the queries of one client in order. It stops reading while any query is unanswered. */
class Connection {
  readonly #socket: Socket;
  readonly #responder: Responder;
  readonly #onAnswer: () => void;
  /** Bytes that were received and not answered. */
  #input: Buffer = Buffer.alloc(0);
  #isAnswering = false;
  /** The next response, if it needs a look-up: a promise at first, and then its bytes. */
  #late: Promise<Uint8Array> | Uint8Array | undefined;
  /** The client has sent something other than a query. It gets the earlier answers, and no more. */
  #isBroken = false;

  constructor(socket: Socket, responder: Responder, onAnswer: () => void) {
    this.#socket = socket;
    this.#responder = responder;
    this.#onAnswer = onAnswer;
  }

  start(): void {
    this.#socket.on("data", (chunk: Buffer) => {
      this.#input = Buffer.concat([this.#input, chunk]);
      this.#socket.pause();
      this.#isAnswering = true;
      this.#answerBatch();
    });
    this.#socket.on("end", () => this.#isAnswering || this.#socket.end());
  }

  readonly #answerBatch = (): void => {
    const socket = this.#socket;
    if (socket.destroyed) return;
    const output = this.#answerSome();
    if (output.length > 0) {
      this.#onAnswer();
      // The next batch waits until the kernel has taken these bytes, so a slow reader cannot make
      // answers pile up.
      socket.write(output, () => setImmediate(this.#answerBatch));
      return;
    }
    if (this.#late instanceof Promise) {
      void this.#late.then((response) => {
        this.#late = response;
        this.#answerBatch();
      });
      return;
    }
    this.#isAnswering = false;
    if (this.#isBroken || socket.readableEnded) socket.end();
    else socket.resume();
  };

  #answerSome(): Buffer {
    const parts: Uint8Array[] = [];
    let bytes = 0;
    for (let left = BATCH.answersMax; left > 0 && bytes < BATCH.bytesMax; left--) {
      const response = this.#answerNext();
      if (response === undefined) break;
      parts.push(Uint8Array.of(response.length >>> 8, response.length & 0xff), response);
      bytes += response.length;
    }
    return Buffer.concat(parts);
  }

  #answerNext(): Uint8Array | undefined {
    const [input, late] = [this.#input, this.#late];
    if (late instanceof Promise) return undefined;
    this.#late = undefined;
    if (late !== undefined) return late;
    if (this.#isBroken || input.length < LENGTH_BYTES) return undefined;
    const end = LENGTH_BYTES + input.readUInt16BE(0);
    this.#isBroken = end > LENGTH_BYTES + QUERY_BYTES_MAX;
    if (this.#isBroken || input.length < end) return undefined;
    this.#input = input.subarray(end);
    const response = this.#responder.respond(input.subarray(LENGTH_BYTES, end), "tcp");
    this.#isBroken = response === undefined;
    if (!(response instanceof Promise)) return response;
    this.#late = response;
    return undefined;
  }
}
