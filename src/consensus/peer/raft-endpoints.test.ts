import assert from "node:assert/strict";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";
import { MESSAGE_TYPE, Writer, writeRaftMessage } from "../../wire/proto/index.ts";
import { createPeerServer } from "./server.ts";
import { FakeInbox, messageOf, RecordingLogger, transportOptions } from "./testkit.ts";
import { Transport } from "./transport.ts";

async function serve(t: TestContext) {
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
  const post = async (body: Uint8Array<ArrayBuffer>): Promise<[number, string]> => {
    const reply = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}/raft`, {
      method: "POST",
      headers: { "X-Server-Version": "3.7.3", "X-Etcd-Cluster-ID": "c1" },
      body,
    });
    return [reply.status, await reply.text()];
  };
  return { logger, inbox, post };
}

test("a malformed raft message is refused and logged in etcd's words", async (t) => {
  const { logger, post } = await serve(t);
  assert.deepEqual(await post(Uint8Array.of(0xff)), [400, "error unmarshalling raft message\n"]);
  assert.match(logger.kept.join("\n"), /^failed to unmarshal Raft message \{/m);
});

for (const [what, from, to] of [
  ["from a removed member", 0xdn, 0xan],
  ["for another member", 0xbn, 0xcn],
] as const) {
  test(`a raft message ${what} does not reach raft`, async (t) => {
    const { logger, inbox, post } = await serve(t);
    inbox.removed.add(0xdn);
    const w = new Writer(64);
    writeRaftMessage(w, messageOf({ type: MESSAGE_TYPE.heartbeat, from, to }));
    // The server cuts the connection before the end of its answer, as etcd does.
    await assert.rejects(post(Uint8Array.from(w.view())));
    assert.match(logger.kept.join("\n"), /^failed to process Raft message \{/m);
    assert.deepEqual(inbox.received, []);
  });
}
