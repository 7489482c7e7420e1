import assert from "node:assert/strict";
import { test } from "node:test";
import { api, decodeMessage } from "../../wire/proto/index.ts";
import { Intake } from "./intake.ts";
import { BUFFERED_BYTES_MAX } from "./part-writer.ts";
import { RequestStream } from "./request-stream.ts";

const BYTES_MAX = 200_000;

function subject() {
  const turns: (() => void)[] = [];
  const intake = new Intake({ turnIsSpent: () => true, soon: (work) => turns.push(work) });
  const call = { isOpen: true, unreadBytes: 0, got: [] as (number | string)[] };
  const schema = api.LeaseKeepAliveRequest;
  const stream = new RequestStream(
    { schema, bytesMax: BYTES_MAX, intake },
    {
      isOpen: () => call.isOpen,
      unreadBytes: () => call.unreadBytes,
      message: (bytes) => call.got.push(Number(decodeMessage(schema, bytes).ID)),
      end: () => call.got.push("end"),
      overflow: () => call.got.push("overflow"),
    },
  );
  const runTurns = () => {
    while (turns.length > 0) turns.shift()!();
  };
  return { call, stream, runTurns, push: (text: string) => stream.push(Buffer.from(text)) };
}

test("short requests are read at once, and the others in turns and in order", () => {
  const { call, stream, push, runTurns } = subject();
  push(`{"ID":1}{${'"":0,'.repeat(30_000)}"ID":2}`);
  push('{"ID":3}');
  stream.end();
  assert.deepEqual(call.got, [1]);
  runTurns();
  assert.deepEqual(call.got, [1, 2, 3, "end"]);
});

test("malformed JSON ends the requests once", () => {
  for (const bad of ["x", '{"ID":[]}']) {
    const { call, stream, push } = subject();
    push(`{"ID":1}${bad}{"ID":2}`);
    push('{"ID":3}');
    stream.end();
    assert.deepEqual(call.got, [1, "end"]);
  }
});

test("the rest of a body is not read after its call has ended", () => {
  const { call, push, runTurns } = subject();
  push('{"ID":1}'.repeat(10_000));
  call.isOpen = false;
  runTurns();
  assert.equal(call.got.length, 512);
});

test("requests wait while answers are unread, up to a bound", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { call, push } = subject();
  call.unreadBytes = BUFFERED_BYTES_MAX;
  push('{"ID":1}');
  assert.equal(call.got.length, 0);
  call.unreadBytes = 0;
  t.mock.timers.tick(1000);
  call.unreadBytes = BUFFERED_BYTES_MAX;
  for (let i = 0; i < 5; i++) push(" ".repeat(BYTES_MAX));
  assert.deepEqual(call.got, [1, "overflow"]);
});
