import assert from "node:assert/strict";
import { test } from "node:test";
import { shareExceeded } from "../../wire/policy/index.ts";
import { fail } from "../../wire/proto/index.ts";
import { StatusError } from "../core/calls/connection.ts";
import { type FakeStream, fakeClient, watchAnswer, watchRequest } from "../core/testkit.ts";
import { WatchClient } from "./watch-client.ts";

const key = (text: string) => Buffer.from(text);
const put = (revision: number) => ({ kv: { key: key("k"), modRevision: revision } });

/** A server that confirms every watch. `play` then sends the answers on each connection. */
function watchServer(play: (stream: FakeStream, connection: number) => void) {
  const created: { startRevision: number }[] = [];
  let connections = 0;
  const client = fakeClient({
    stream: (_path, stream) => {
      const connection = connections++;
      let ids = 0;
      stream.onSend = (bytes) => {
        const { createRequest, progressRequest } = watchRequest(bytes);
        if (progressRequest !== undefined) {
          stream.answer(watchAnswer({ header: { revision: 9 }, watchId: -1 }));
        }
        if (createRequest === undefined) return;
        created.push({ startRevision: createRequest.startRevision });
        const header = { revision: 5 };
        stream.answer(watchAnswer({ header, watchId: ids++, created: true }));
        play(stream, connection);
      };
    },
  });
  return { client, created };
}

test("after a lost connection a watch continues behind the last event", async () => {
  const { client, created } = watchServer((stream, connection) => {
    const revision = connection === 0 ? 6 : 8;
    stream.answer(
      watchAnswer({ header: { revision }, events: [put(revision - 1), put(revision)] }),
    );
    if (connection === 0) stream.finish(new StatusError(14, "connection lost"));
  });
  const watcher = new WatchClient(client);
  const seen: number[] = [];
  for await (const answer of watcher.watch({ key: key("k") })) {
    seen.push(...answer.events.map((event) => event.kv!.modRevision));
    if (seen.length === 4) break;
  }
  assert.deepEqual(seen, [5, 6, 7, 8]);
  assert.deepEqual(created, [{ startRevision: 0 }, { startRevision: 7 }]);
  watcher.close();
});

test("a watch without events continues from the revision at which it was created", async () => {
  const { client, created } = watchServer((stream, connection) => {
    if (connection === 0) stream.finish("ok");
    else stream.answer(watchAnswer({ header: { revision: 6 }, events: [put(6)] }));
  });
  const watcher = new WatchClient(client);
  await watcher.watch({ key: key("k") }).next();
  assert.deepEqual(created, [{ startRevision: 0 }, { startRevision: 6 }]);
  watcher.close();
});

test("a cancelled watch says why, and ends", async () => {
  const reasons: readonly (readonly [answer: object, error: string])[] = [
    [{ compactRevision: 4 }, fail("compacted").message],
    [{ cancelReason: "rpc error: code = ResourceExhausted desc = quord: share" }, "quord: share"],
    [{ cancelReason: "etcdserver: permission denied" }, "etcdserver: permission denied"],
  ];
  for (const [extra, error] of reasons) {
    const { client } = watchServer((stream) => {
      stream.answer(watchAnswer({ canceled: true, ...extra }));
    });
    const watcher = new WatchClient(client);
    const answers = [];
    for await (const answer of watcher.watch({ key: key("k") })) answers.push(answer.error);
    assert.deepEqual(answers, [error]);
    watcher.close();
  }
});

test("a permanent error ends all watches", async () => {
  const { client } = watchServer((stream) => {
    stream.finish(new StatusError(7, "etcdserver: permission denied"));
  });
  const watcher = new WatchClient(client);
  const { value } = await watcher.watch({ key: key("k") }).next();
  assert.equal(value!.error, "etcdserver: permission denied");
  assert.equal(value!.canceled, true);
  watcher.close();
});

for (const [outcome, isConfirmed] of [
  ["is reported for a new watch", false],
  ["only interrupts a running watch", true],
] as const) {
  test(`a refusal for the share of watches ${outcome}`, async () => {
    const { code, message } = shareExceeded("watches", "user a", "has 9 watches");
    let streams = 0;
    const client = fakeClient({
      stream: (_path, stream) => {
        const isFirst = ++streams === 1;
        if (isConfirmed || !isFirst) stream.answer(watchAnswer({ created: true }));
        if (isFirst) stream.finish(new StatusError(code, message));
        else stream.answer(watchAnswer({ events: [put(6)] }));
      },
    });
    const watcher = new WatchClient(client);
    const { value } = await watcher.watch({ key: key("k") }).next();
    watcher.close();
    assert.equal(value!.error, isConfirmed ? undefined : message);
  });
}

test("progress is told to every watch of the set", async () => {
  const { client } = watchServer(() => {});
  const watcher = new WatchClient(client);
  const first = watcher.watch({ key: key("a") });
  const second = watcher.watch({ key: key("b") });
  watcher.requestProgress();
  for (const answers of [first, second]) {
    const { value } = await answers.next();
    assert.deepEqual([value!.header!.revision, value!.events], [9, []]);
  }
  watcher.close();
});
