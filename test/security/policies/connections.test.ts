import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { test } from "node:test";
import { Insight } from "../../lib/gen/quordpb/insight_pb.ts";
import { startMember } from "../../lib/processes.ts";
import { put } from "./calls.ts";
import { logIn } from "./tenants.ts";

test("a connection counts for its user with gRPC, JSON and /v1/", async (t) => {
  const member = await startMember("quord", { flags: ["--bcrypt-cost=4"] });
  t.after(() => member.kill());
  const { root, shop } = await logIn(member.endpoint, ["root", "shop"]);
  for (const client of [root, shop]) t.after(() => client.close());
  await put(shop, "shop/a");
  for (const request of ["POST /v3/lease/leases", "GET /v1/keys/shop/a"]) {
    const socket = connect(member.ports.client, "127.0.0.1").on("error", () => {});
    t.after(() => socket.destroy());
    const fields = `Host: localhost\r\nAuthorization: Bearer ${shop.token}\r\nContent-Length: 0`;
    socket.write(`${request} HTTP/1.1\r\n${fields}\r\n\r\n`);
    await once(socket, "data");
  }
  const { resources } = await root.call(Insight.method.holders, {});
  const { holdings } = resources.find(({ name }) => name === "connections")!;
  assert.partialDeepStrictEqual(holdings[0], { holder: "user shop", amount: 3n });
});
