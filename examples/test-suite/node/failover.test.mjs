import assert from "node:assert/strict";
import { test } from "node:test";
import { connect } from "quord/client";
import { cluster } from "quord/testing";
import { hold } from "../seats.js";

test("a hold outlasts the leader, but not its hour", async (t) => {
  const servers = await cluster(3);
  const client = connect({ endpoints: servers.endpoints });
  t.after(() => client.close().then(() => servers.close()));
  await hold(client, "1A", "ann", await client.lease({ ttl: 3600 }));

  const leader = await servers.leader();
  await leader.kill();
  assert.equal(await hold(client, "1A", "bob"), false);

  await servers.clock.advance(2 * 3600_000);
  assert.equal(await hold(client, "1A", "bob"), true);
});
