import assert from "node:assert/strict";
import type { Call } from "../../../../test/reliability/sim/scripted/call.ts";
import { serverTest, testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";
import { type api, CODE, type Entry, RPC, unpackEntries } from "../../../wire/proto/index.ts";

type Stream = Call<api.EntriesRequest, api.EntriesResponse>;

const follow = (server: Server, fromIndex: number): Stream =>
  server.open(RPC.Backup.Entries, { fromIndex });
const entriesOf = ({ answers }: Stream): Entry[] =>
  answers.flatMap(({ entries }) => unpackEntries(entries));
const hasReached = ({ answers }: Stream, revision: number): boolean =>
  answers.some((answer) => answer.revision === revision);

const putMany = (server: Server, count: number): Promise<unknown> =>
  Promise.all(Array.from({ length: count }, (_, at) => server.put(`key${at}`, "v".repeat(1000))));

const shortMemoryTest = testWith({
  flags: ["--snapshot-count=50", "--snapshot-catchup-entries=10", "--max-wals=0"],
});

/**
 * Puts until the first entries are only in the files, and returns the revision. A second snapshot
 * record is begun only after the first has dropped entries from memory.
 */
async function outgrowMemory(server: Server): Promise<number> {
  const { metrics, state } = server.member;
  const saved = (): number => metrics.storage.snapshotSave.counts.reduce((sum, n) => sum + n);
  while (state.store.currentRevision < 600 || saved() < 2) await putMany(server, 100);
  return state.store.currentRevision;
}

shortMemoryTest(
  "entries come in order from the files, from memory, and as they are applied",
  async ({ leader, until }) => {
    const last = await outgrowMemory(leader);
    const stream = follow(leader, 1);
    await until(() => hasReached(stream, last));
    await leader.put("late");
    await until(() => hasReached(stream, last + 1));
    const length = leader.member.state.appliedIndex;
    const indices = entriesOf(stream).map(({ index }) => index);
    assert.deepEqual(
      indices,
      Array.from({ length }, (_, at) => at + 1),
    );
    assert.ok(stream.sent.every((bytes) => bytes.length < 300_000));
  },
);

serverTest(
  "only a stream that asks for entries counts as the read of a backup",
  async ({ leader, until }) => {
    const times = leader.member.metrics.storage.backups.readAtMs;
    const probe = follow(leader, 0);
    await until(() => probe.answers.length > 1);
    assert.equal(times.continuous, 0);
    const stream = follow(leader, 1);
    await until(() => times.continuous > 0);
    assert.ok(entriesOf(stream).length > 0);
    assert.equal(times.snapshot, 0);
  },
);

testWith({ flags: ["--max-learners=3", "--election-timeout=3000"] })(
  "a stream without entries tells the settings once, and how far the log goes",
  async ({ leader, until }) => {
    const stream = follow(leader, 0);
    const { state } = leader.member;
    await until(() => stream.answers.some((one) => one.confirmedIndex === state.appliedIndex));
    const [first, second] = stream.answers;
    const settings = {
      leaseTtlSecondsMin: 5,
      learnersMax: 3,
      quotaBytes: 0,
      persistCheckpoints: false,
    };
    assert.deepEqual([{ ...first!.settings }, second!.settings], [settings, undefined]);
    assert.deepEqual(entriesOf(stream), []);
  },
);

shortMemoryTest(
  "a client that does not read gets one response, and writes go on",
  async ({ leader, until }) => {
    const stream = follow(leader, 1);
    stream.bytesMax = 1;
    for (let round = 0; round < 3; round++) await putMany(leader, 100);
    assert.equal(stream.sent.length, 1);
    stream.drain();
    await until(() => hasReached(stream, 301));
    assert.equal(entriesOf(stream).length, leader.member.state.appliedIndex);
  },
);

shortMemoryTest(
  "a file that cannot be read now does not count as a log that is gone",
  async ({ leader, until }) => {
    const last = await outgrowMemory(leader);
    leader.files.failNext(/^open .*\.wal$/);
    const { code, message } = await follow(leader, 1).over;
    assert.equal(code, CODE.unavailable);
    assert.match(message, /cannot read entry 1 .*input\/output error/);
    const stream = follow(leader, 1);
    await until(() => hasReached(stream, last));
  },
);
