import assert from "node:assert/strict";
import { test } from "node:test";
import { fail } from "../../../wire/proto/index.ts";
import type { Authorizer } from "../access/authorizer.ts";
import { ClientCounter, type ClientTables } from "./client-traffic.ts";

test("a stream counts as one call of its host and user, whose name is cut", (t) => {
  const countFor = t.mock.fn<ClientTables["countFor"]>();
  const identify = t.mock.fn(() => ({ user: "u".repeat(129) }));
  const authorizer = { identify } as unknown as Authorizer;
  const caller = { address: "127.0.0.1:5000", token: undefined };
  const counter = new ClientCounter({ isRecording: true, countFor }, authorizer, caller);
  counter.serving(new Uint8Array(3));
  counter.sent([new Uint8Array(4), new Uint8Array(5)]);
  counter.ended(fail("tooManyRequests"));
  const client = `127.0.0.1\n${"u".repeat(128)}`;
  assert.deepEqual(
    countFor.mock.calls.map((call) => call.arguments),
    [
      [client, "calls", 1],
      [client, "requestBytes", 3],
      [client, "responseBytes", 9],
      [client, "refusals", 1],
    ],
  );
  assert.equal(identify.mock.callCount(), 1);
});
