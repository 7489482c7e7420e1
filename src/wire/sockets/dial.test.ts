import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, Socket } from "node:net";
import { test } from "node:test";
import { dial, type DialOptions } from "./dial.ts";

const HOST = { host: "h", port: 1 };

/** Connections to a host with several addresses. The test decides what becomes of each. */
class FakeNetwork {
  readonly sockets = new Map<string, Socket>();
  readonly options: DialOptions;
  #begun = (_host: string): void => {};

  constructor(...addresses: string[]) {
    const found = addresses.map((address) => ({ address, family: address.includes(":") ? 6 : 4 }));
    this.options = {
      timeoutMs: 60_000,
      lookUp: () => Promise.resolve(found),
      connect: (where) => this.#begin((where as { host: string }).host),
    };
  }

  #begin(host: string): Socket {
    const socket = new Socket();
    this.sockets.set(host, socket);
    this.#begun(host);
    return socket;
  }

  /** Resolves with the address of the next connection. */
  next(): Promise<string> {
    return new Promise((resolve) => {
      this.#begun = resolve;
    });
  }

  fail(host: string): void {
    this.sockets.get(host)!.destroy(new Error(`${host} failed`));
  }
}

test("an address that is slow to answer is not given up for the next", async () => {
  const network = new FakeNetwork("::1", "::2", "10.0.0.1");
  const socket = dial(HOST, network.options);
  assert.equal(await network.next(), "::1");
  assert.equal(await network.next(), "10.0.0.1", "the other family comes second");
  const third = network.next();
  network.fail("10.0.0.1");
  assert.equal(await third, "::2");
  network.sockets.get("::1")!.emit("connect");
  assert.equal(await socket, network.sockets.get("::1"));
  assert.equal(network.sockets.get("::2")!.destroyed, true);
  assert.equal(network.sockets.get("::1")!.destroyed, false);
});

test("from a local address, only addresses of its family are tried", async () => {
  const network = new FakeNetwork("::1", "127.0.0.1");
  const options = { ...network.options, localAddress: "127.0.0.2" };
  const socket = dial(HOST, options);
  assert.equal(await network.next(), "127.0.0.1");
  network.fail("127.0.0.1");
  await assert.rejects(socket, /127.0.0.1 failed/);
  await assert.rejects(dial({ host: "::1", port: 1 }, options), /no suitable address found/);
});

test("a host is not there when each of its addresses has failed, the first of which is reported", async () => {
  const network = new FakeNetwork("10.0.0.1", "10.0.0.2");
  const socket = dial(HOST, network.options);
  await network.next();
  const second = network.next();
  network.fail("10.0.0.1");
  await second;
  network.fail("10.0.0.2");
  await assert.rejects(socket, { message: "10.0.0.1 failed" });
});

test("who dials may give up, and does when the time is over", async () => {
  const network = new FakeNetwork("10.0.0.1");
  const abort = new AbortController();
  const given = dial(HOST, { ...network.options, signal: abort.signal });
  await network.next();
  abort.abort(new Error("enough"));
  await assert.rejects(given, { message: "enough" });
  assert.equal(network.sockets.get("10.0.0.1")!.destroyed, true);
  const late = dial(HOST, { ...network.options, timeoutMs: 1 });
  await assert.rejects(late, { message: "dial tcp h:1: i/o timeout" });
  const nameless = dial(HOST, { timeoutMs: 1, lookUp: () => new Promise(() => {}) });
  await assert.rejects(nameless, { message: "dial tcp h:1: i/o timeout" });
});

test("a connection is open when it is handed out", async () => {
  const server = createServer((socket) => socket.end("hi"));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as { port: number };
  const socket = await dial({ host: "127.0.0.1", port }, { timeoutMs: 60_000 });
  assert.equal(String((await once(socket, "data"))[0]), "hi");
  socket.destroy();
  server.close();
  await assert.rejects(dial({ host: "127.0.0.1", port: 99_999 }, { timeoutMs: 1 }), {
    message: "dial tcp: address 99999: invalid port",
  });
});

test("a connect that throws, as Deno's does without a permission, fails only its address", async () => {
  const network = new FakeNetwork("::1", "127.0.0.1");
  const options: DialOptions = {
    ...network.options,
    connect(where) {
      if ("path" in where || where.host === "::1") throw new Error("not permitted");
      return network.options.connect!(where);
    },
  };
  const socket = dial(HOST, options);
  assert.equal(await network.next(), "127.0.0.1");
  network.sockets.get("127.0.0.1")!.emit("connect");
  assert.equal(await socket, network.sockets.get("127.0.0.1"));
  await assert.rejects(dial({ path: "member.sock" }, options), /not permitted/);
});
