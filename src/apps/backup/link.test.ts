import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { sleep } from "../../common/timers/index.ts";
import { useVirtualTime } from "../../common/timers/testkit.ts";
import { api, encodeMessage, type Init, packEntry, Writer } from "../../wire/proto/index.ts";
import { FakeConnection, type FakeStream } from "../../client/core/testkit.ts";
import { freshDir } from "../../../test/lib/processes.ts";
import { Link } from "./link.ts";

const TIMEOUT_MS = 1000;
const NOT_UP_TO_DATE = /does not show that it is up to date/;

/** A link to a member that the test plays. */
function connect(t: TestContext) {
  useVirtualTime(t);
  const opened = Promise.withResolvers<FakeStream>();
  const snapshot = Promise.withResolvers<FakeStream>();
  const fake = new FakeConnection({
    stream: (path, stream) => (path.endsWith("/Snapshot") ? snapshot : opened).resolve(stream),
  });
  const connection = Object.assign(fake, { heardMs: 0 });
  const link = new Link("a:1", { dial: async () => connection, timeoutMs: TIMEOUT_MS }, t.signal);
  t.after(() => link.close());
  const packed = new Writer();
  packEntry(packed, { index: 1, term: 1, type: 0, data: Uint8Array.of() });
  /** Sends a response with an entry. Its bytes keep arriving for `ms`. */
  const send = async (ms: number, fields: Init<api.EntriesResponse> = {}): Promise<void> => {
    const stream = await opened.promise;
    for (let leftMs = ms; leftMs > 0; leftMs -= 100) {
      await sleep(Math.min(100, leftMs));
      connection.heardMs = performance.now();
    }
    const response = { header: {}, settings: {}, entries: packed.view(), ...fields };
    stream.answer(encodeMessage(api.EntriesResponse, response));
  };
  const batches = link.entries({ fromIndex: 1, continuous: true });
  return { link, batches, send, snapshotOpened: snapshot.promise };
}

test("a response may take longer than the timeout to cross a slow link", async (t) => {
  const { batches, send } = connect(t);
  for (const confirmedIndex of [0, 0, 1]) {
    const sending = send(2 * TIMEOUT_MS, { revision: 1, confirmedIndex });
    const [{ value }] = await Promise.all([batches.next(), sending]);
    assert.equal(value.confirmedIndex, confirmedIndex);
  }
});

test("a confirmation may queue behind a long backlog of entries", async (t) => {
  const { batches, send } = connect(t);
  for (let slices = 0; slices < 12; slices++) {
    const [{ value }] = await Promise.all([batches.next(), send(200)]);
    assert.equal(value.entries.length, 1);
  }
});

test("a member that sends entries but no confirmation is left", async (t) => {
  const { batches, send } = connect(t);
  await assert.rejects(async () => {
    for (let rounds = 0; rounds < 8; rounds++)
      await Promise.all([batches.next(), send(200, { revision: 1 })]);
  }, NOT_UP_TO_DATE);
});

test("a member that falls silent is left", async (t) => {
  const { batches, send } = connect(t);
  await Promise.all([batches.next(), send(200, { revision: 1, confirmedIndex: 1 })]);
  await assert.rejects(batches.next(), NOT_UP_TO_DATE);
});

test("a snapshot that stalls fails, although entries keep arriving beside it", async (t) => {
  const { link, batches, send, snapshotOpened } = connect(t);
  const failing = assert.rejects(link.snapshot(freshDir()), /does not answer in time/);
  const stream = await snapshotOpened;
  for (let rounds = 0; rounds < 130; rounds++)
    await Promise.all([batches.next(), send(500, { confirmedIndex: 1 })]);
  stream.finish("ok");
  await failing;
});
