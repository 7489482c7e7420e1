import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { until } from "../../../../test/lib/until.ts";
import { api, CODE, decodeMessage, unpackEntries } from "../../../wire/proto/index.ts";
import { HOST, TestServer } from "../../serve/testkit.ts";

async function start(
  t: TestContext,
  flags: readonly string[] = [],
  host = HOST,
): Promise<TestServer> {
  const directory = mkdtempSync(join(tmpdir(), "backup-entries-"));
  const server = await TestServer.start(directory, flags, host);
  t.after(async () => {
    await server.stop();
    rmSync(directory, { recursive: true });
  });
  return server;
}

function follow(server: TestServer, fromIndex: number) {
  const call = server.begin("/quordpb.Backup/Entries", [api.EntriesRequest, { fromIndex }]);
  const responses = () => call.sent.map((bytes) => decodeMessage(api.EntriesResponse, bytes));
  const entries = () => responses().flatMap((response) => unpackEntries(response.entries));
  const untilSent = (holds: (response: api.EntriesResponse) => boolean): Promise<void> =>
    until(() => responses().some(holds));
  return { call, responses, entries, until: untilSent };
}

const putMany = (server: TestServer, count: number): Promise<unknown> =>
  Promise.all(Array.from({ length: count }, (_, at) => server.put(`key${at}`, 1000)));

const SHORT_MEMORY = ["--snapshot-count=50", "--snapshot-catchup-entries=10"];

/**
 * Puts until the first entries are only in the files, and returns the revision. A second snapshot
 * record is begun only after the first has dropped entries from memory.
 */
async function outgrowMemory(server: TestServer): Promise<number> {
  const { metrics, state } = server.member;
  const saved = (): number => metrics.storage.snapshotSave.counts.reduce((sum, n) => sum + n);
  while (state.store.currentRevision < 600 || saved() < 2) await putMany(server, 100);
  return state.store.currentRevision;
}

test("entries come in order from the files, from memory, and as they are applied", async (t) => {
  const server = await start(t, SHORT_MEMORY);
  const last = await outgrowMemory(server);
  const stream = follow(server, 1);
  await stream.until(({ revision }) => revision === last);
  await server.put("late");
  await stream.until(({ revision }) => revision === last + 1);
  const length = server.member.state.appliedIndex;
  const indices = stream.entries().map(({ index }) => index);
  assert.deepEqual(
    indices,
    Array.from({ length }, (_, at) => at + 1),
  );
  assert.ok(stream.call.sent.every((bytes) => bytes.length < 300_000));
});

test("only a stream that asks for entries counts as the read of a backup", async (t) => {
  const server = await start(t);
  const times = server.member.metrics.storage.backups.readAtMs;
  const probe = follow(server, 0);
  await until(() => probe.responses().length > 1);
  assert.equal(times.continuous, 0);
  const stream = follow(server, 1);
  await until(() => times.continuous > 0);
  assert.ok(stream.entries().length > 0);
  assert.equal(times.snapshot, 0);
});

test("a stream without entries tells the settings once, and how far the log goes", async (t) => {
  const server = await start(t, ["--max-learners=3", "--election-timeout=3000"]);
  const stream = follow(server, 0);
  await stream.until(({ confirmedIndex }) => confirmedIndex === server.member.state.appliedIndex);
  const [first, second] = stream.responses();
  const settings = {
    leaseTtlSecondsMin: 5,
    learnersMax: 3,
    quotaBytes: 0,
    persistCheckpoints: false,
  };
  assert.deepEqual([{ ...first!.settings }, second!.settings], [settings, undefined]);
  assert.deepEqual(stream.entries(), []);
});

test("a client that does not read gets one response, and writes go on", async (t) => {
  const server = await start(t, SHORT_MEMORY);
  const stream = follow(server, 1);
  stream.call.bytesMax = 1;
  for (let round = 0; round < 3; round++) await putMany(server, 100);
  assert.equal(stream.call.sent.length, 1);
  stream.call.bytesMax = Infinity;
  stream.call.onDrain(stream.call);
  await stream.until(({ revision }) => revision === 301);
  assert.equal(stream.entries().length, server.member.state.appliedIndex);
});

test("a file that cannot be read now does not count as a log that is gone", async (t) => {
  let isFailing = false;
  const open: typeof HOST.io.open = (path, ...rest) =>
    isFailing && path.endsWith(".wal")
      ? Promise.reject(new Error("too many open files"))
      : HOST.io.open(path, ...rest);
  const server = await start(t, SHORT_MEMORY, { ...HOST, io: { ...HOST.io, open } });
  const last = await outgrowMemory(server);
  isFailing = true;
  const { code, message } = await follow(server, 1).call.over;
  assert.equal(code, CODE.unavailable);
  assert.match(message, /cannot read entry 1 .*too many open files/);
  isFailing = false;
  await follow(server, 1).until(({ revision }) => revision === last);
});
