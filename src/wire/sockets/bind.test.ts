import assert from "node:assert/strict";
import type { LookupAddress } from "node:dns";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Server } from "node:net";
import { networkInterfaces, tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { listenOn } from "./bind.ts";

const V4: LookupAddress = { address: "127.0.0.1", family: 4 };
const V6: LookupAddress = { address: "::1", family: 6 };
/** An address of a documentation network, which no machine has. */
const ELSEWHERE: LookupAddress = { address: "192.0.2.1", family: 4 };

const hasIPv6 = Object.values(networkInterfaces()).some((all) =>
  all!.some(({ address }) => address === V6.address),
);

const servers: Server[] = [];
after(() => {
  for (const server of servers) server.close();
});

/**
 * Listens at `http://host:port`. `found` are the addresses that the system returns for the host.
 */
async function listen(host: string, found: LookupAddress[] = [], port = 0): Promise<AddressInfo> {
  const server = createServer((socket) => socket.end());
  servers.push(server);
  const address = { kind: "tcp", secure: false, host, port } as const;
  await listenOn(server, address, { lookUp: () => Promise.resolve(found) });
  return server.address() as AddressInfo;
}

test("of the addresses of a name the first of IPv4 is listened at, as by Go", async () => {
  assert.equal((await listen("localhost", [V6, V4])).address, "127.0.0.1");
  assert.equal((await listen("localhost", [V4, V6])).address, "127.0.0.1");
});

test("a name is listened at by an address that the machine has", { skip: !hasIPv6 }, async () => {
  assert.equal((await listen("localhost", [V6])).address, "::1");
  assert.equal((await listen("localhost", [V6, ELSEWHERE])).address, "::1");
});

test("all addresses are those of both families", { skip: !hasIPv6 }, async () => {
  for (const host of ["0.0.0.0", "::", "", "::ffff:0.0.0.0"]) {
    const { port } = await listen(host);
    for (const { address } of [V4, V6]) await once(connect(port, address).resume(), "close");
  }
});

test("an address of IPv4 within one of IPv6 is the one of IPv4", async () => {
  assert.equal((await listen("::ffff:127.0.0.1")).address, "127.0.0.1");
});

test("what cannot be listened at is reported in Go's words", async () => {
  const { port } = await listen("127.0.0.1");
  const taken = `127.0.0.1:${port}: bind: address already in use`;
  await assert.rejects(listen("127.0.0.1", [], port), { message: `listen tcp ${taken}` });
  await assert.rejects(listen("localhost", [V6, V4], port), { message: `listen tcp ${taken}` });
  await assert.rejects(listen("0.0.0.0", [], port), {
    message: `listen tcp 0.0.0.0:${port}: bind: address already in use`,
  });
  await assert.rejects(listen("192.0.2.1", [], 1), {
    message: "listen tcp 192.0.2.1:1: bind: cannot assign requested address",
  });
  await assert.rejects(listen("127.0.0.1", [], 99_999), {
    message: "listen tcp: address 99999: invalid port",
  });
});

test("a folder with something in it is not replaced by a socket", async () => {
  const folder = mkdtempSync(join(tmpdir(), "bind-"));
  const path = join(folder, "s");
  mkdirSync(join(path, "inner"), { recursive: true });
  const address = { kind: "unix", secure: false, path } as const;
  await assert.rejects(listenOn(createServer(), address), {
    message: `remove ${path}: directory not empty`,
  });
  rmSync(join(path, "inner"), { recursive: true });
  const server = createServer();
  servers.push(server);
  await listenOn(server, address);
  rmSync(folder, { recursive: true });
});

test("a socket in a folder that is not there is reported as such", async () => {
  const folder = mkdtempSync(join(tmpdir(), "bind-"));
  rmSync(folder, { recursive: true });
  const path = join(folder, "s");
  await assert.rejects(listenOn(createServer(), { kind: "unix", secure: false, path }), {
    message: `listen unix ${path}: bind: no such file or directory`,
  });
});

test("a path that is too long for a socket is reported as such", async () => {
  const path = join(tmpdir(), "x".repeat(120));
  await assert.rejects(listenOn(createServer(), { kind: "unix", secure: false, path }), {
    message: /: bind: invalid argument \(the path of a socket has at most \d+ bytes\)$/,
  });
});
