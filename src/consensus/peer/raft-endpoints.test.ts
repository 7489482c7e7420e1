import assert from "node:assert/strict";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { createPeerServer } from "./server.ts";
import { FakeInbox, RecordingLogger, transportOptions } from "./testkit.ts";
import { Transport } from "./transport.ts";

test("a malformed raft message is refused and logged in etcd's words", async (t) => {
  const logger = new RecordingLogger();
  const inbox = new FakeInbox({ memberId: 0xan, clusterId: 0xc1n });
  const transport = new Transport(transportOptions([], { logger }), inbox);
  const server = createPeerServer(Promise.resolve(transport)).listen(0, "127.0.0.1");
  t.after(async () => {
    server.close();
    server.closeAllConnections();
    await transport.stop();
  });
  await once(server, "listening");
  const reply = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}/raft`, {
    method: "POST",
    headers: { "X-Server-Version": "3.7.3", "X-Etcd-Cluster-ID": "c1" },
    body: Uint8Array.of(0xff),
  });
  assert.deepEqual([reply.status, await reply.text()], [400, "error unmarshalling raft message\n"]);
  assert.match(logger.kept.join("\n"), /^failed to unmarshal Raft message \{/m);
});
