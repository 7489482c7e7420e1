import assert from "node:assert/strict";
import { test } from "node:test";
import type { PlainCall } from "../../wire/grpc/index.ts";
import { Http1Connection } from "../../wire/http1/index.ts";
import { Body, TOO_MANY_BODIES } from "./body.ts";
import { type Exchange, Http1Exchange, Http2Exchange } from "./exchange.ts";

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
      exchange = new Http1Exchange(request, { peer: "", whenRoom: ignore });
      exchange.readBody(LONG.length, (body) => (isTaken = typeof body !== "string"));
    },
    wantsFlush: ignore,
    date: () => "",
    unsentBytes: () => 0,
  });
  const head = `PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: ${bytes.length}\r\n\r\n`;
  for (const part of [Buffer.from(head), bytes]) connection.receive(part);
  while (connection.canGoOn) connection.goOn();
  return { exchange, isTaken, leave: () => connection.abort() };
}

function overHttp2(bytes: Uint8Array): Upload {
  const call = { path: "/", respond: ignore, write: ignore, end: ignore } as unknown as PlainCall;
  const exchange = new Http2Exchange(call);
  let isTaken = false;
  exchange.readBody(LONG.length, (body) => (isTaken = typeof body !== "string"));
  call.onData(bytes);
  call.onEnd();
  return { exchange, isTaken, leave: () => call.onCancel() };
}

for (const upload of [overHttp1, overHttp2]) {
  test(`the bodies of all requests are bounded, until they are over (${upload.name})`, (t) => {
    const uploads = Array.from({ length: 12 }, () => upload(LONG));
    t.after(() => uploads.forEach((each) => each.leave()));
    const takes = (bytes: Uint8Array): boolean => uploads[uploads.push(upload(bytes)) - 1]!.isTaken;
    assert.ok(uploads.every(({ isTaken }) => isTaken));
    assert.deepEqual([takes(LONG), takes(LONG.subarray(0, 8 * 1024 * 1024))], [false, true]);
    assert.ok(takes(LONG.subarray(0, 1000)), "a short body always has room");
    uploads[0]!.leave();
    uploads[1]!.exchange.respond(200, {}, "");
    uploads[2]!.exchange.begin(200, {});
    uploads[2]!.exchange.end();
    assert.deepEqual([LONG, LONG, LONG, LONG].map(takes), [true, true, true, false]);
  });
}

test("uploads that have stalled give way to one that moves", (t) => {
  const bodies = Array.from({ length: 13 }, () => new Body(2 * LONG.length));
  t.after(() => bodies.forEach((body) => body.release()));
  for (const body of bodies.slice(0, 12)) body.add(LONG);
  bodies[0]!.add(LONG.subarray(0, 1));
  bodies[12]!.add(LONG);
  const refused = bodies.filter((body) => body.whole() === TOO_MANY_BODIES);
  assert.deepEqual(
    refused.map((body) => bodies.indexOf(body)),
    [1],
  );
});
