import assert from "node:assert/strict";
import type { Socket } from "node:net";
import { PassThrough } from "node:stream";
import { after, before, describe, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { MockTimers } from "../../common/timers/testkit.ts";
import type { PlainCall, ServerCall } from "../../wire/grpc/index.ts";
import { Http1Connection, type Http1Request } from "../../wire/http1/index.ts";
import { Body } from "./body.ts";
import { type Exchange, Http1Exchange, Http1Head, Http2Exchange } from "./exchange.ts";
import { Gateway } from "./gateway.ts";
import { Intake } from "./intake.ts";
import { WebSocketExchange } from "./web-socket.ts";

const LONG = Buffer.alloc(10 * 1024 * 1024);
const ignore = (): void => {};

/** A request with a whole body, which nobody has answered. */
interface Upload {
  readonly exchange: Exchange;
  readonly isTaken: boolean;
  leave(): void;
}

function overHttp1(bytes: Uint8Array): Upload {
  let exchange!: Exchange;
  let isTaken = false;
  const connection = new Http1Connection({
    onRequest: (request) => {
      exchange = new Http1Exchange(request, { peer: "", whenCapacity: ignore });
      exchange.readBody(LONG.length, (body) => (isTaken = typeof body !== "string"));
    },
    wantsFlush: ignore,
    date: () => "",
    unsentBytes: () => 0,
  });
  const head = `PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: ${bytes.length}\r\n\r\n`;
  for (const part of [Buffer.from(head), bytes]) connection.receive(part);
  while (connection.canStep) connection.step();
  return {
    exchange,
    get isTaken() {
      return isTaken;
    },
    leave: () => connection.abort(),
  };
}

function plainCall(whenCapacity: PlainCall["whenCapacity"] = (work) => work()): PlainCall {
  const head = { method: "POST", path: "/", remote: "@", fields: [], isOpen: true };
  const ignored = { releaseCapacity: ignore, respond: ignore, write: ignore, end: ignore };
  return {
    ...head,
    ...ignored,
    pause: ignore,
    resume: ignore,
    yieldCapacity: ignore,
    whenCapacity,
  } as unknown as PlainCall;
}

function overHttp2(bytes: Uint8Array): Upload {
  const call = plainCall();
  const exchange = new Http2Exchange(call);
  let isTaken = false;
  exchange.readBody(LONG.length, (body) => (isTaken = typeof body !== "string"));
  call.onData(bytes);
  call.onEnd();
  return {
    exchange,
    get isTaken() {
      return isTaken;
    },
    leave: () => call.onCancel(),
  };
}

for (const upload of [overHttp1, overHttp2]) {
  test(`long bodies wait until earlier requests are over (${upload.name})`, async (t) => {
    const uploads = Array.from({ length: 16 }, () => upload(LONG));
    t.after(() => uploads.forEach((each) => each.leave()));
    const taken = (): number => uploads.filter(({ isTaken }) => isTaken).length;
    assert.equal(taken(), 4);
    assert.ok(upload(LONG.subarray(0, 1000)).isTaken, "a short body never waits");
    uploads[0]!.leave();
    await nextTurn();
    assert.equal(taken(), 12);
    for (const { exchange } of uploads.slice(1, 6)) exchange.respond(200, {}, "");
    for (const { exchange } of uploads.slice(6, 12)) exchange.begin(200, {});
    await nextTurn();
    assert.equal(taken(), 16);
  });
}

describe("with room for one more long body", () => {
  const PADDED = Buffer.from("{}".padEnd(60_000));
  const others = new Body(Infinity, { pause: ignore, resume: ignore });
  before(() => {
    others.add(Buffer.alloc(32 * 1024 * 1024 - 50_000));
    others.whole();
  });
  after(() => others.release());

  function hasCapacity(): boolean {
    const upload = overHttp1(PADDED);
    upload.leave();
    return upload.isTaken;
  }

  /** Resolves with the call that the gateway makes of the request which `send` sends. */
  function callOf(exchange: Exchange, path: string, send: () => void): Promise<ServerCall> {
    return new Promise((onCall) => {
      new Gateway({ onCall, messageBytesMax: LONG.length }).serve(exchange, path, {});
      send();
    });
  }

  test("the upload of a client that leaves its earlier answers unread delays no other", async (t) => {
    const waiting: (() => void)[] = [];
    const call = plainCall((work) => waiting.push(work));
    const exchange = new Http2Exchange(call);
    t.after(() => call.onCancel());
    let served: unknown;
    exchange.readBody(LONG.length, (body) => exchange.whenCapacity(() => (served = body)));
    call.onData(PADDED);
    call.onEnd();
    assert.ok(hasCapacity());
    // A request that has got capacity must not wait for it again: it holds a place already.
    waiting.shift()!();
    await nextTurn();
    assert.deepEqual([(served as Uint8Array).length, waiting], [PADDED.length, []]);
  });

  test("an upload that stalls gives back its place among the answers, and takes a new one", async (t) => {
    const time = new MockTimers(t);
    let places = 0;
    const call = plainCall((work) => (places++, work()));
    call.yieldCapacity = () => places--;
    t.after(() => call.onCancel());
    let length = 0;
    new Http2Exchange(call).readBody(LONG.length, (body) => (length = body.length));
    call.onData(PADDED);
    await time.pass(2000);
    assert.equal(places, 0);
    call.onData(PADDED);
    call.onEnd();
    assert.deepEqual([places, length], [1, 2 * PADDED.length]);
  });

  for (const path of ["/v3/lock/lock", "/v3/election/campaign", "/v3/election/observe"]) {
    test(`a call of ${path}, which may wait for ever, holds no capacity`, async (t) => {
      const call = plainCall();
      t.after(() => call.onCancel());
      await callOf(new Http2Exchange(call), path, () => (call.onData(PADDED), call.onEnd()));
      assert.ok(hasCapacity());
    });
  }

  test("only a call that may wait for ever gives back its place among the answers", async (t) => {
    const released: string[] = [];
    for (const path of ["/v3/kv/range", "/v3/lock/lock", "/v3/kv/put"]) {
      const call = Object.assign(plainCall(), { releaseCapacity: () => released.push(path) });
      t.after(() => call.onCancel());
      await callOf(new Http2Exchange(call), path, () => (call.onData(PADDED), call.onEnd()));
      call.onCancel();
    }
    assert.deepEqual(released, ["/v3/lock/lock"]);
  });

  test("a stream over HTTP/1.1 that has no answer yet holds no capacity", async (t) => {
    const head = { method: "POST", target: "/", fields: [] };
    const request = {
      head,
      read: ignore,
      pause: ignore,
      resume: ignore,
      bufferedBytes: 0,
    } as unknown as Http1Request;
    const exchange = new Http1Exchange(request, { peer: "", whenCapacity: ignore });
    t.after(() => request.onGone());
    const call = await callOf(
      exchange,
      "/v3/watch",
      () => (request.onData(PADDED), request.onEnd(undefined)),
    );
    await new Promise((resolve) => (call.onHalfClose = resolve));
    assert.ok(hasCapacity());
  });

  test("the first message of a WebSocket holds its capacity until the answer begins", async (t) => {
    const request = { head: { method: "GET", target: "/", fields: [] } } as unknown as Http1Request;
    const socket = Object.assign(new PassThrough(), { write: ignore }) as unknown as Socket;
    t.after(() => socket.emit("close"));
    const handshake = { accept: "", protocol: undefined };
    const exchange: Exchange & WebSocketExchange = new WebSocketExchange(
      new Http1Head(request, ""),
      socket,
      handshake,
    );
    exchange.readBody(LONG.length, ignore);
    const frameHead = [0x81, 0xfe, PADDED.length >> 8, PADDED.length & 0xff, 0, 0, 0, 0];
    const intake = new Intake({ turnIsSpent: () => false, soon: setImmediate });
    exchange.start(Buffer.concat([Buffer.from(frameHead), PADDED]), intake);
    await nextTurn();
    assert.ok(!hasCapacity());
    exchange.begin(200, {});
    assert.ok(hasCapacity());
  });
});

test("reads of a request over HTTP/2 that wait together take one place, and all run", () => {
  const waiting: (() => void)[] = [];
  const exchange = new Http2Exchange(plainCall((work) => waiting.push(work)));
  const ran: string[] = [];
  for (const name of ["a", "b"]) exchange.whenCapacity(() => ran.push(name));
  waiting.pop()!();
  assert.deepEqual([ran, waiting], [["a", "b"], []]);
});
