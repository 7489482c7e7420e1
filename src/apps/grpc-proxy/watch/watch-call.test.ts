import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { textToBytes } from "../../../common/base/index.ts";
import { api, CODE, decodeMessage, encodeMessage, type Init } from "../../../wire/proto/index.ts";
import {
  fakeClient,
  type FakeStream,
  watchAnswer,
  watchRequest,
} from "../../../client/core/testkit.ts";
import { FakeCall } from "../../../server/api/testkit.ts";
import { WatchCall } from "./watch-call.ts";
import { WatchGroups } from "./watch-groups.ts";

const key = textToBytes("k");
const header = { revision: 9 };
const put = (modRevision: number) => ({ kv: { key, modRevision } });

/** One watch through the proxy. The test plays a member whose headers all have revision 9. */
async function watching(t: TestContext, request: Init<api.WatchCreateRequest>) {
  let opened = Promise.withResolvers<FakeStream>();
  /** The next stream that the proxy opens to the member. */
  const nextStream = (): Promise<FakeStream> => (opened = Promise.withResolvers()).promise;
  const store = { ...header };
  const client = fakeClient({
    unary: () => encodeMessage(api.TxnResponse, { header: store, succeeded: true }),
    stream: (_path, stream) => (stream.onSend = () => opened.resolve(stream)),
  });
  const groups = new WatchGroups(client);
  // Without its timer, the proxy asks for progress only when the test does.
  groups.close();
  const call = new FakeCall("/etcdserverpb.Watch/Watch");
  t.after(() => call.end({ code: 0, message: "" }));
  new WatchCall(groups, call).start();
  const ask = (init: Init<api.WatchRequest>): void =>
    call.onMessage(encodeMessage(api.WatchRequest, init), call);
  ask({ createRequest: { key, ...request } });
  const member = await opened.promise;
  const answer = (response: Init<api.WatchResponse>): void =>
    member.answer(watchAnswer({ header, ...response }));
  answer({ created: true });
  /** Waits for the next response to the client. */
  const nextRevision = async (): Promise<number> => {
    while (call.sent.length === 0) await nextTurn(undefined, { signal: t.signal });
    return decodeMessage(api.WatchResponse, call.sent.shift()!).header!.revision;
  };
  assert.equal(await nextRevision(), 9);
  return { call, member, store, ask, answer, nextRevision, nextStream };
}

test("a header never passes the events that were sent, although etcd's does", async (t) => {
  const { ask, answer, nextRevision } = await watching(t, { startRevision: 2 });
  answer({ events: [put(2), put(3)] });
  assert.equal(await nextRevision(), 3);
  answer({ events: [put(5)] });
  assert.equal(await nextRevision(), 5);
  ask({ cancelRequest: { watchId: 0 } });
  assert.equal(await nextRevision(), 5);
});

test("a watch that a member ends is told only the revision that it has reached", async (t) => {
  const { answer, nextRevision } = await watching(t, { startRevision: 4 });
  answer({ canceled: true, cancelReason: "etcdserver: permission denied" });
  assert.equal(await nextRevision(), 3);
});

test("a client without a token is asked to log in when its watch may not resume", async (t) => {
  const { call, answer } = await watching(t, {});
  answer({ created: true, canceled: true, cancelReason: "etcdserver: permission denied" });
  assert.equal((await call.over).code, CODE.unavailable);
});

test("progress names each watch while another is canceled at the member only", async (t) => {
  const { call, ask, answer, nextRevision, nextStream } = await watching(t, {});
  ask({ createRequest: { key: textToBytes("other") } });
  const kept = await nextStream();
  kept.answer(watchAnswer({ header, created: true }));
  await nextRevision();
  answer({ canceled: true, cancelReason: "etcdserver: permission denied" });
  await nextRevision();
  kept.onSend = () => kept.answer(watchAnswer({ header, watchId: -1 }));
  ask({ progressRequest: {} });
  while (call.sent.length === 0) await nextTurn(undefined, { signal: t.signal });
  assert.equal(Number(decodeMessage(api.WatchResponse, call.sent[0]!).watchId), 1);
});

test("a request for progress that the member has ignored is repeated", async (t) => {
  const { member, ask, answer, nextRevision } = await watching(t, { startRevision: 9 });
  let requests = 0;
  member.onSend = () => ++requests === 2 && answer({ watchId: -1 });
  ask({ progressRequest: {} });
  assert.equal(await nextRevision(), 9);
});

test("a watch from now gets periodic notices from an idle store, and no old event", async (t) => {
  const { member, answer, nextRevision } = await watching(t, { progressNotify: true });
  assert.equal(watchRequest(member.sent[0]!).createRequest!.startRevision, 9);
  for (const events of [[put(9)], [], [put(10)]]) answer({ events });
  assert.deepEqual([await nextRevision(), await nextRevision()], [9, 10]);
});

test("a request for progress is repeated only for the watch that has not answered", async (t) => {
  const { member, ask, answer, nextRevision, nextStream } = await watching(t, {});
  ask({ createRequest: { key: textToBytes("other"), startRevision: 9 } });
  const lagging = await nextStream();
  lagging.answer(watchAnswer({ header, created: true }));
  await nextRevision();
  member.onSend = () => answer({ watchId: -1 });
  let requests = 0;
  lagging.onSend = () => ++requests === 2 && lagging.answer(watchAnswer({ header, watchId: -1 }));
  ask({ progressRequest: {} });
  assert.equal(await nextRevision(), 9);
  assert.equal(member.sent.filter((sent) => watchRequest(sent).progressRequest).length, 1);
});

for (const request of [{}, { progressNotify: true }, { startRevision: 9 }]) {
  test(`a restore ends a watch that has had no response: ${JSON.stringify(request)}`, async (t) => {
    const { member, store, nextRevision, nextStream } = await watching(t, request);
    store.revision = 8;
    member.finish("ok");
    const restored = await nextStream();
    restored.answer(watchAnswer({ header: store, created: true }));
    restored.answer(watchAnswer({ header: { revision: 10 }, events: [put(10)] }));
    assert.equal(await nextRevision(), 8);
  });
}
