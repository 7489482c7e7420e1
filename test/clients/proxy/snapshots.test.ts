import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, constants } from "node:http2";
import { after, test } from "node:test";
import { connect as connectClient } from "../../../src/client/sdk/index.ts";
import { RANGE_FIELDS } from "../../lib/probe.ts";
import { startMember } from "../../lib/processes.ts";
import { startProxy } from "../../lib/proxy.ts";

const member = await startMember("quord");
const proxy = await startProxy("grpc-proxy", [member.endpoint]);
after(() => Promise.all([proxy.kill(), member.kill()]));

for (const [name, { endpoint }] of Object.entries({ member, proxy })) {
  test(`a ${name} serves a snapshot after 40 that were cancelled on the connection`, async (t) => {
    await using client = connectClient({ endpoints: endpoint });
    for (let i = 0; i < 5; i++) await client.put(`${i}`, "x".repeat(1e6));
    const session = connect(`http://${endpoint}`);
    t.after(() => session.destroy());
    const fields = { ...RANGE_FIELDS, ":path": "/etcdserverpb.Maintenance/Snapshot" };
    const begin = () => session.request(fields).end(Buffer.alloc(5));
    const cancelOne = async (): Promise<void> => {
      const stream = begin();
      await once(stream, "data");
      stream.close(constants.NGHTTP2_CANCEL);
    };
    for (let i = 0; i < 20; i++) await cancelOne();
    await Promise.all(Array.from({ length: 20 }, cancelOne));
    const [trailers] = await once(begin().resume(), "trailers");
    assert.equal(trailers["grpc-status"], "0");
  });
}
