/** The console's suite runs the first claim against three versions of etcd, too. */
import assert from "node:assert/strict";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { PasswordCheck } from "../../../src/apps/console/access/password-check.ts";
import { checkingClient } from "../../../src/apps/console/access/connection.ts";
import { eventually, until } from "../../lib/until.ts";
import { addUser, checkSignIns, TOKENS, teamWith } from "./sign-ins.ts";

for (const tokens of TOKENS) {
  test(`a new password or a deleted user ends that user's sign-ins, with ${tokens} tokens`, () =>
    checkSignIns("quord", tokens));
}

test("a new password ends a snapshot that is under way", async () => {
  await using team = await teamWith("quord", "jwt");
  const value = Buffer.alloc(1_400_000);
  // The sockets between the console and its caller hold less than this.
  for (let at = 0; at < 24; at++) await eventually(() => team.root.put(`large/${at}`, value));
  await addUser(team.root, "ann");
  const ann = await team.signIn("ann");
  const download = await ann.open("POST /api/cluster/snapshot");
  assert.equal(download.statusCode, 200);
  await team.root.users.changePassword("ann", "second");
  await until(async () => (await ann.status("GET /api/session")) === 401);
  await assert.rejects(buffer(download), /aborted/);
});

test("behind a proxy on the same machine, one guesser locks nobody else out", async () => {
  await using team = await teamWith("quord", "simple");
  const signIn = async (password: string, forwarded: string) =>
    (await team.stranger.signIn({ name: "root", password }, { "x-forwarded-for": forwarded }))
      .status;
  // Only the last address comes from the proxy. The client can forge the others.
  const guesses = Array.from({ length: 15 }, (_, at) => signIn("x", `192.0.2.${at}, 192.0.2.100`));
  assert.ok((await Promise.all(guesses)).includes(429));
  assert.equal(await signIn("first", "192.0.2.101"), 200);
});

test("a password that is set anew during a check fails it, and all later checks", async (t) => {
  await using team = await teamWith("quord", "simple");
  await addUser(team.root, "ann");
  const client = checkingClient({ endpoints: team.endpoints });
  t.after(() => client.close());
  const check = new PasswordCheck(client, "ann", "first");
  assert.equal(await check.run(), true);

  // This change makes the next check log in again, and the password is set just before it does.
  await team.root.roles.add("other");
  const call = client.call.bind(client);
  const changeFirst: typeof call = async (...args) => {
    await team.root.users.changePassword("ann", "first");
    return call(...args);
  };
  t.mock.method(client, "call").mock.mockImplementationOnce(changeFirst, 1);
  await assert.rejects(check.run(), /was reset/);
  await assert.rejects(check.run(), /was reset/);
});
