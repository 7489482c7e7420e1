import assert from "node:assert/strict";
import { test } from "node:test";
import { BufferPool } from "../http2/index.ts";
import type { ServerCall } from "./call.ts";
import { GrpcClientConnection } from "./client.ts";
import type { GrpcClientCall } from "./client-call.ts";
import { GrpcServerConnection } from "./server.ts";
import { GrpcService } from "./service.ts";

const RANGE = "/kv.KV/Range";
const ANSWER_BYTES = 50_000;
/**
 * Answers that may wait for a client that reads nothing: in the output, in the queues, and one
 * more.
 */
const UNREAD_MAX = Math.ceil((2 * 256 * 1024) / ANSWER_BYTES) + 8;

/** A server that makes large answers, and a client that reads when the test tells it to. */
class Pair {
  /** Answers made. */
  made = 0;
  /** Answers that the client has received completely. */
  ended = 0;
  /** Whether the server's turn has time for work that can wait. */
  hasTime = true;
  /** How often the server asked for another turn. */
  asked = 0;
  /** Calls whose answers take several turns, if the test wants some. */
  slow: ServerCall[] | undefined;
  /** Whether the server answers each message of a call. */
  echoes = false;
  readonly #server: GrpcServerConnection;
  readonly #client: GrpcClientConnection;

  constructor() {
    const common = {
      pool: new BufferPool(),
      nowMs: 0,
      keepalive: { intervalMs: Infinity, timeoutMs: 1, withoutStreams: false },
      wantsFlush: () => {},
    };
    const service = new GrpcService({
      methods: new Set([RANGE]),
      onCall: (call) => {
        call.onMessage = (_, each) => (this.echoes ? this.#echo(each) : this.#serve(each));
      },
      messageBytesMax: 1000,
      gzip: { compress: (bytes) => bytes, expand: (bytes) => bytes },
      nowMs: 0,
    });
    this.#server = new GrpcServerConnection({
      ...common,
      service,
      mayWork: () => this.hasTime,
      wantsTurn: () => this.asked++,
    });
    const options = { authority: "a", secure: false, userAgent: "", messageBytesMax: 1e9 };
    this.#client = new GrpcClientConnection({ ...common, ...options, changed: () => {} });
    this.read();
  }

  #serve(call: ServerCall): void {
    call.whenCapacity!(() => {
      this.made++;
      if (this.slow !== undefined) return this.slow.push(call);
      return call.reply(new Uint8Array(ANSWER_BYTES), "owned");
    });
  }

  #echo(call: ServerCall): void {
    this.made++;
    call.send(new Uint8Array(1000));
  }

  /** A call whose answers the client does not read. It reads everything else. */
  deafStream(): GrpcClientCall {
    const call = this.#client.call(RANGE, {}, { onMessage: () => {}, onEnd: () => {} }, 0);
    call.pause();
    return call;
  }

  ask(count: number): GrpcClientCall[] {
    const events = { onMessage: () => {}, onEnd: () => this.ended++ };
    const calls = Array.from({ length: count }, () => this.#client.call(RANGE, {}, events, 0));
    for (const call of calls) call.sendLast(new Uint8Array(1));
    this.send();
    return calls;
  }

  /** Passes the client's output to the server. */
  send(): void {
    while (this.#client.hasOutput) this.#server.receive(this.#client.takeOutput(), 0);
  }

  /** Runs the server's work that has waited. */
  turn(): void {
    while (this.#server.canStep) this.#server.step();
  }

  /** Passes the server's output to the client. */
  read(): void {
    while (this.#server.hasOutput) this.#client.receive(this.#server.takeOutput(), 0);
    this.send();
  }
}

test("for a client that reads no answers no more are made", () => {
  const pair = new Pair();
  pair.ask(1000);
  for (let turns = 0; turns < 100; turns++) pair.turn();
  assert.ok(pair.made <= UNREAD_MAX, `${pair.made} answers`);
  while (pair.ended < 1000) {
    pair.read();
    pair.turn();
  }
  assert.equal(pair.made, 1000, "with a client that reads all are");
});

test("what waits for a call that is reset is not done", () => {
  const pair = new Pair();
  pair.hasTime = false;
  const calls = pair.ask(1000);
  assert.equal(pair.made, 0);
  assert.ok(pair.asked > 0);
  for (const call of calls.slice(1)) call.cancel();
  pair.send();
  pair.turn();
  assert.equal(pair.made, 1);
});

test("work waits for work that came before", () => {
  const pair = new Pair();
  pair.hasTime = false;
  pair.ask(2);
  pair.hasTime = true;
  pair.ask(1);
  assert.equal(pair.made, 0);
  pair.turn();
  assert.equal(pair.made, 3);
});

test("answers that take long are made eight at a time", () => {
  const pair = new Pair();
  pair.slow = [];
  const calls = pair.ask(100);
  pair.turn();
  assert.equal(pair.made, 8);
  pair.slow[0]!.reply(new Uint8Array(1));
  pair.turn();
  assert.equal(pair.made, 9, "one that is done makes capacity");
  calls[1]!.cancel();
  pair.send();
  pair.turn();
  assert.equal(pair.made, 10, "and so does one that was given up");
});

test("some answers are made whatever waits: one that is very large must not hold up the others", () => {
  const pair = new Pair();
  pair.ask(7);
  assert.equal(pair.made, 7);
});

test("with 100,000 answers queued the next calls are refused", () => {
  const pair = new Pair();
  pair.hasTime = false;
  for (let i = 0; i < 100; i++) pair.ask(1000);
  pair.ask(5);
  pair.read();
  assert.equal(pair.ended, 5);
});

test("who asks on and on without reading the answers is stopped by flow control", () => {
  const pair = new Pair();
  pair.echoes = true;
  const call = pair.deafStream();
  for (let i = 0; i < 500; i++) {
    for (let j = 0; j < 100; j++) call.send(new Uint8Array(100));
    pair.read();
  }
  // The server answers only until the client's window, the queue and its own window are full.
  assert.ok(pair.made < 20_000, `${pair.made} of 50,000 messages were answered`);
});
