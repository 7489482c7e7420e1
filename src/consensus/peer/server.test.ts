import assert from "node:assert/strict";
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { test } from "node:test";
import { createPeerServer } from "./server.ts";
import { FakeInbox, RecordingLogger, transportOptions } from "./testkit.ts";
import { Transport } from "./transport.ts";

test("a peer that gave up before this member served gets no stream", async (t) => {
  const ready = Promise.withResolvers<Transport>();
  const server = createPeerServer(ready.promise).listen(0, "127.0.0.1");
  await once(server, "listening");
  const nowhere = "http://127.0.0.1:1";
  const logger = new RecordingLogger();
  const transport = new Transport(
    transportOptions([nowhere], { logger }),
    new FakeInbox({ memberId: 1n, clusterId: 2n }),
  );
  t.after(async () => {
    server.close();
    server.closeAllConnections();
    await transport.stop();
  });
  for (const id of [3n, 4n]) transport.setPeer(id, [nowhere]);
  const askForStream = async (id: bigint) => {
    const peer = connect((server.address() as AddressInfo).port, "127.0.0.1");
    const fields = ["Host: a", "X-Etcd-Cluster-ID: 2", "X-Raft-To: 1", "X-Server-Version: 3.7.3"];
    const head = [`GET /raft/stream/message/${id} HTTP/1.1`, ...fields, "", ""];
    peer.write(head.join("\r\n"));
    const [{ socket }] = (await once(server, "request")) as [IncomingMessage];
    return { peer, socket };
  };
  const early = await askForStream(3n);
  early.peer.destroy();
  await once(early.socket, "close");
  const { peer } = await askForStream(4n);
  ready.resolve(transport);
  await once(peer, "data");
  const opened = logger.kept.filter((line) => line.startsWith("established TCP"));
  assert.equal(opened.length, 1);
  assert.match(opened[0]!, /"remote-peer-id":"4"/);
});

test("peers may be silent for 600 hours, also between two requests", async (t) => {
  const warnings: Error[] = [];
  const listen = (warning: Error) => warnings.push(warning);
  process.on("warning", listen);
  const never = new Promise<never>(() => {});
  const server = createPeerServer(never, {
    bootstrapping: Promise.resolve(),
    readTimeoutMs: 600 * 3_600_000,
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    process.off("warning", listen);
    server.close();
    server.closeAllConnections();
  });
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/members`;
  for (const _ of [1, 2]) await (await fetch(url)).text();
  assert.deepEqual(warnings, []);
});

test("a peer whose host is not allowed gets no 403, which would tell it that it was removed", async (t) => {
  const server = createPeerServer(Promise.resolve(undefined), { admits: () => false });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/raft`;
  assert.equal(
    (await fetch(url, { method: "POST", headers: { "X-Server-From": "a" } })).status,
    421,
  );
  assert.equal((await fetch(url, { method: "POST" })).status, 403);
});
