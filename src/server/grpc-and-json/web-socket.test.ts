import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import type { Socket } from "node:net";
import { test } from "node:test";
import type { Http1Request } from "../../wire/http1/index.ts";
import { Http1Head } from "./exchange.ts";
import { Intake } from "./intake.ts";
import { WebSocketExchange } from "./web-socket.ts";

/** A socket that keeps its output until the client reads. */
class SlowSocket extends EventEmitter {
  writableLength = 0;
  isReading = true;

  write(bytes: Uint8Array): void {
    this.writableLength += bytes.length;
  }

  cork(): void {}
  uncork(): void {}

  isPaused(): boolean {
    return !this.isReading;
  }

  pause(): void {
    this.isReading = false;
  }

  resume(): void {
    this.isReading = true;
  }
}

function exchangeOn(socket: SlowSocket): WebSocketExchange {
  const request = { head: { method: "GET", target: "/v3/watch", fields: [] } };
  const head = new Http1Head(request as unknown as Http1Request, "");
  const handshake = { accept: "", protocol: undefined };
  return new WebSocketExchange(head, socket as unknown as Socket, handshake);
}

/** A masked message of two characters. */
const MESSAGE = Buffer.from([0x81, 0x82, 0, 0, 0, 0, 0x7b, 0x7d]);

test("messages of a client that leaves the answers unread stay in its socket", () => {
  const socket = new SlowSocket();
  const exchange = exchangeOn(socket);
  let messages = 0;
  exchange.readStream(1000, (bytes) => {
    if (bytes[0] !== 0x0a) return;
    messages++;
    exchange.write(`${"x".repeat(10_000)}\n`);
  });
  const intake = new Intake({ turnIsSpent: () => false, soon: setImmediate });
  exchange.start(Buffer.concat(Array.from({ length: 5000 }, () => MESSAGE)), intake);
  // The answers of a megabyte, and those to one more piece of input.
  assert.ok(messages > 0 && messages <= 105 + 2048 / MESSAGE.length, `${messages} messages`);
  assert.ok(!socket.isReading);
  while (messages < 5000) {
    socket.writableLength = 0;
    socket.emit("drain");
  }
  assert.ok(socket.isReading, "with a client that reads all are answered");
});

for (const [cause, act] of Object.entries({
  "it has drained": (socket: SlowSocket) => socket.emit("drain"),
  "much input": (socket: SlowSocket) => socket.emit("data", Buffer.alloc(8000, MESSAGE)),
})) {
  test(`a socket that has waited for a turn after ${cause} is read again`, () => {
    const socket = new SlowSocket();
    const turns: (() => void)[] = [];
    const intake = new Intake({ turnIsSpent: () => true, soon: (work) => turns.push(work) });
    exchangeOn(socket).start(new Uint8Array(0), intake);
    act(socket);
    for (const turn of turns) turn();
    assert.ok(socket.isReading);
  });
}
