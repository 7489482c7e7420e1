import assert from "node:assert/strict";
import { test } from "node:test";
import { kv } from "../../../client/core/index.ts";
import { watchAnswer } from "../../../client/core/testkit.ts";
import type { Backend } from "../backends/backend.ts";
import { Tokens } from "./credentials.ts";
import { Session } from "./session.ts";

const key = Uint8Array.of(1);
/** A field that announces five bytes, and has none. */
const TRUNCATED = Uint8Array.of(0x0a, 5);

/** A session whose server sends a reply of these `parts` to every call and on every stream. */
function answering(...parts: Uint8Array[]): Session {
  const backend: Backend = {
    canFailOver: false,
    isClosed: false,
    unary: async () => (parts.length === 1 ? parts[0]! : parts),
    stream: async () => ({
      send() {},
      end() {},
      cancel() {},
      next: async () => parts,
      report: () => false,
    }),
    close() {},
  };
  const { signal } = new AbortController();
  const requester = { peer: "", commonName: undefined, signal, whenCapacity: undefined };
  return new Session({ ...requester, backend, tokens: new Tokens(), credentials: undefined });
}

test("a write with an unusable reply, whole or in parts, may have happened", async () => {
  const empty = new Uint8Array(0);
  for (const parts of [[empty], [TRUNCATED], [empty, empty], [empty, TRUNCATED]]) {
    const fault = parts.includes(TRUNCATED) ? "cannot be decoded" : "lacks";
    const message = new RegExp(`KV/Put ${fault}.*; the write may have happened$`);
    await assert.rejects(answering(...parts).call(kv.put, { key }), { status: 504, message });
  }
});

test("a watch's reply needs the pair of each event, and whole fields", async () => {
  for (const [reply, message] of [
    [watchAnswer({ events: [{}] }), /Watch\/Watch lacks mvccpb.Event.kv$/],
    [watchAnswer({ events: [{}, { kv: { key } }] }), /Watch\/Watch lacks mvccpb.Event.kv$/],
    [TRUNCATED, /Watch\/Watch cannot be decoded/],
  ] as const) {
    await assert.rejects((await answering(reply).watch()).next(), { message });
  }
});
