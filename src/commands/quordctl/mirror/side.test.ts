import assert from "node:assert/strict";
import { test } from "node:test";
import { sleep } from "../../../common/timers/index.ts";
import { useVirtualTime } from "../../../common/timers/testkit.ts";
import { shareExceeded } from "../../../wire/policy/index.ts";
import { api, CODE, encodeMessage } from "../../../wire/proto/index.ts";
import { StatusError } from "../../../client/core/index.ts";
import {
  fakeClient,
  FakeConnection,
  watchAnswer,
  watchRequest,
} from "../../../client/core/testkit.ts";
import { Interruption, Side } from "./side.ts";

test("a watch asks for fragments only from the response on that was too large", async (t) => {
  const asked: [number, boolean][] = [];
  const client = fakeClient({
    stream: (_, stream) => {
      stream.onSend = (bytes) => {
        const { startRevision, fragment } = watchRequest(bytes).createRequest!;
        asked.push([startRevision, fragment]);
        stream.answer(watchAnswer({ created: true }));
        stream.answer(watchAnswer({ events: [{ kv: { modRevision: startRevision + 2 } }] }));
        stream.finish(new StatusError(CODE.resourceExhausted, "received message larger than max"));
      };
    },
  });
  t.after(() => client.close());
  const side = new Side("source", { client, prefix: Uint8Array.of(1) }, new AbortController());
  const next = await side.watch({ startRevision: 5, prevKv: false });
  await assert.rejects(async () => {
    for (;;) await next();
  }, /larger than max/);
  assert.deepEqual(asked, [
    [5, false],
    [8, true],
  ]);
});

test("a connection may take as long to open as --dial-timeout allows", async (t) => {
  useVirtualTime(t);
  const unary = () => encodeMessage(api.RangeResponse, { header: { revision: 7 } });
  const dial = () => sleep(6_000).then(() => new FakeConnection({ unary }));
  const client = fakeClient({}, { dial, dialTimeoutMs: 10_000 });
  t.after(() => client.close());
  const side = new Side("source", { client, prefix: Uint8Array.of(1) }, new AbortController());
  assert.equal(await side.revision(), 7);
});

test("a refusal for the share of lists interrupts the mirror, and does not end it", async (t) => {
  const { code, message } = shareExceeded("lists", "user mirror", "reads the most");
  const client = fakeClient({
    unary: () => {
      throw new StatusError(code, message);
    },
  });
  t.after(() => client.close());
  const side = new Side("source", { client, prefix: Uint8Array.of(1) }, new AbortController());
  await assert.rejects(side.pairs({ revision: 0 }).next(), Interruption);
});

test("the largest page has the time to cross half of a link of 1 Mbit/s", async (t) => {
  const client = fakeClient({
    unary: (_path, _request, { timeoutMs, receiveBytesMax }) => {
      const bytesPerMs = 500 / 8;
      assert.ok(timeoutMs! * bytesPerMs > receiveBytesMax!);
      return encodeMessage(api.RangeResponse, { header: { revision: 7 } });
    },
  });
  t.after(() => client.close());
  const side = new Side("source", { client, prefix: Uint8Array.of(1) }, new AbortController());
  assert.deepEqual(await Array.fromAsync(side.pairs({ revision: 0 })), []);
});
