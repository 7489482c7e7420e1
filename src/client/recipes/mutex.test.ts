import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../../test/lib/until.ts";
import { api, CODE, encodeMessage } from "../../wire/proto/index.ts";
import { kv, lease, StatusError } from "../core/index.ts";
import { type FakeStream, fakeClient, watchAnswer } from "../core/testkit.ts";
import { Mutex } from "./mutex.ts";
import { Session } from "./session.ts";

const header = { revision: 5 };

test("a key that an unanswered request creates after the unlock is deleted again", async (t) => {
  const granted = encodeMessage(api.LeaseGrantResponse, { header, ID: 7n, TTL: 3_600 });
  const own = { key: Buffer.from("lock/7"), createRevision: 5 };
  const responses = [{ responsePut: {} }, { responseRange: { kvs: [own] } }];
  let [txns, deletes] = [0, 0];
  let watch: FakeStream | undefined;
  const client = fakeClient(
    {
      unary: (path) => {
        if (path === lease.grant.path) return granted;
        if (path === kv.txn.path) {
          if (++txns === 1) throw new StatusError(CODE.unavailable, "connection reset");
          return encodeMessage(api.TxnResponse, { header, succeeded: true, responses });
        }
        deletes++;
        return encodeMessage(api.DeleteRangeResponse, { header });
      },
      stream: (path, stream) => {
        const isWatch = path.endsWith("/Watch");
        if (isWatch) watch = stream;
        stream.onSend = () =>
          stream.answer(isWatch ? watchAnswer({ header, created: true }) : granted);
      },
    },
    { timeoutMs: 60_000 },
  );
  t.after(() => client.close());
  const session = await Session.open(client, 3_600);
  t.after(() => session.close());
  const mutex = new Mutex(session, Buffer.from("lock"));
  assert.equal(await mutex.lock(t.signal), 5);
  await mutex.unlock();
  // The request may have been applied between the unlock and the start of the watch.
  await until(() => deletes === 2);
  watch!.answer(watchAnswer({ header, events: [{ kv: { ...own, modRevision: 6 } }] }));
  await until(() => deletes === 3);
  assert.ok(session.isAlive);
});
