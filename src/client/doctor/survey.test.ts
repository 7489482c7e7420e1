import assert from "node:assert/strict";
import { test } from "node:test";
import { api, encodeMessage } from "../../wire/proto/index.ts";
import type { ClientTls } from "../core/index.ts";
import { fakeClient } from "../core/testkit.ts";
import { Survey } from "./survey.ts";

const members = [
  { ID: 1n, name: "a", clientURLs: ["https://a:1"] },
  { ID: 2n, name: "b", clientURLs: ["http://127.0.0.1:1", "https://b:1"] },
];

const unary = (path: string): Uint8Array =>
  path.endsWith("/Status")
    ? encodeMessage(api.StatusResponse, { header: { memberId: 1n } })
    : encodeMessage(api.MemberListResponse, { members });

async function endpointOfB(given: string, tls?: ClientTls): Promise<string> {
  const client = fakeClient({ unary }, { endpoints: [given] });
  const survey = new Survey(client, { patienceMs: 60_000, tls });
  const { readings } = await survey.look().finally(() => client.close());
  return readings[1]!.endpoint;
}

test("a user of TLS is not signed in at the plain URL of a member that has both", async () => {
  assert.equal(await endpointOfB("https://a:1"), "https://b:1");
  assert.equal(await endpointOfB("a:1", {}), "https://b:1");
  assert.equal(await endpointOfB("a:1"), "http://127.0.0.1:1");
});
