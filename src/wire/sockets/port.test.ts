import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { test } from "node:test";
import { Port } from "./port.ts";

const LOCAL = { kind: "tcp", secure: false, host: "127.0.0.1", port: 0 } as const;

async function join(port: Port): Promise<Socket> {
  const socket = connect(port.number, "127.0.0.1");
  await once(socket, "connect");
  return socket;
}

test("clients that come early wait, and are served with what they have said", async () => {
  const port = await Port.open(LOCAL);
  const early = await join(port);
  early.end("early");
  const answer = once(early, "data");
  port.serve((socket) => socket.on("data", (said: Buffer) => socket.end(`${said} bird`)));
  assert.equal(String((await answer)[0]), "early bird");
  const later = await join(port);
  later.write("late");
  assert.equal(String((await once(later, "data"))[0]), "late bird");
  later.end();
  port.close();
});

test("of too many that wait the first have to go", async () => {
  const port = await Port.open(LOCAL, { waitingMax: 2 });
  const clients = [await join(port), await join(port), await join(port)];
  await once(clients[0]!.resume(), "close");
  assert.deepEqual(
    clients.map(({ destroyed }) => destroyed),
    [true, false, false],
  );
  port.close();
  await Promise.all(clients.slice(1).map((socket) => once(socket.resume(), "close")));
});
