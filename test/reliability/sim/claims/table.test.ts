import assert from "node:assert/strict";
import { test } from "node:test";
import { METHODS } from "../../../../src/server/api/methods.ts";
import { NO_NETWORK } from "../../../../src/server/process/no-network.ts";
import { MESSAGE_TYPE } from "../../../../src/wire/proto/index.ts";
import { ANSWERS, MESSAGES, PEER_CALLS } from "./table.ts";

const keysOf = (table: object): Set<string> => new Set(Object.keys(table));

test("each kind of raft's messages has a row", () => {
  assert.deepEqual(keysOf(MESSAGES), keysOf(MESSAGE_TYPE));
});

test("each way to a peer has a row", () => {
  assert.deepEqual(keysOf(PEER_CALLS), keysOf(NO_NETWORK));
});

test("each method of the API has a row", () => {
  assert.deepEqual(keysOf(ANSWERS), new Set(METHODS.keys()));
});
