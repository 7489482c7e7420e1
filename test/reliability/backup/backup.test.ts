import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { describe, test } from "node:test";
import { BUFFER_BYTES_MAX } from "../../../src/apps/backup/steps/shipper.ts";
import { dial } from "../../../src/client/core/index.ts";
import {
  readEntries,
  readSnapshot,
  readLogTail,
  RunWriter,
  type Timeline,
} from "../../../src/storage/archive/index.ts";
import { api, decodeMessage, isRequest } from "../../../src/wire/proto/index.ts";
import { Auth, Cluster, KV } from "../../lib/api.ts";
import { until } from "../../lib/until.ts";
import { setUp } from "./fixture.ts";

// All members share this event loop. With more of them, their calls time out on a busy machine.
describe("a backup", { concurrency: 2 }, () => {
  test("begins with a snapshot, named by its content, and a later run goes on", async (t) => {
    const { fixture, put } = await setUp(t);
    const revision = await put("before");
    await fixture.once();
    const { uploads } = fixture;
    await fixture.once();
    assert.equal(fixture.uploads, uploads, "the second run had nothing to store");
    assert.ok(fixture.recordUploads > 0);
    assert.equal(uploads - fixture.recordUploads, 2, "a snapshot and a segment");
    await put("after");
    await fixture.once();
    const [timeline, ...others] = await fixture.timelines();
    const revisions = timeline!.snapshots.map((snapshot) => snapshot.revision);
    assert.deepEqual([revisions, timeline!.lastRevision], [[revision], revision + 1]);
    assert.deepEqual([others, timeline!.gaps], [[], []]);
    assert.deepEqual(readdirSync(fixture.folder), ["quord-v1"], "no temporary file is left");
  });

  test("goes on when the last entry is a change of members", async (t) => {
    const { fixture, clients, put } = await setUp(t);
    const { ID, peerURLs } = (await clients[0]!.call(Cluster.method.memberList, {})).members[0]!;
    await clients[0]!.call(Cluster.method.memberUpdate, { ID, peerURLs });
    for (let runs = 0; runs < 2; runs++) await fixture.once();
    await put("after");
    await fixture.once();
    assert.equal((await fixture.timelines()).length, 1);
  });

  for (const last of ["a compaction", "a failed transaction", "a change of members"]) {
    test(`has no secret that was removed before it began, after ${last}`, async (t) => {
      const { fixture, clients, put } = await setUp(t);
      const [client, key, value] = [clients[0]!, Buffer.from("token"), Buffer.from("the secret")];
      await client.call(KV.method.put, { key, value });
      await client.call(KV.method.compact, { revision: BigInt(await put("token")) });
      if (last === "a failed transaction") {
        const failure = [{ request: { case: "requestPut" as const, value: { key, value } } }];
        await client.call(KV.method.txn, { failure });
      } else if (last === "a change of members") {
        const { ID, peerURLs } = (await client.call(Cluster.method.memberList, {})).members[0]!;
        await client.call(Cluster.method.memberUpdate, { ID, peerURLs });
      }
      for (let runs = 0; runs < 2; runs++) await fixture.once();
      const [timeline, ...others] = await fixture.timelines();
      assert.deepEqual(others, [], "the second run has recognized the log");
      const { segments } = timeline!;
      const batches = readEntries(fixture.archive, segments, segments[0]!.firstIndex - 1);
      const entries = (await Array.fromAsync(batches)).flat();
      assert.equal(Buffer.concat(entries.map(({ data }) => data)).includes(value), false);
      assert.equal(entries.length > 1, last === "a change of members", "only then are more read");
    });
  }

  test("begins a timeline when its member has the last entry, but not the next", async (t) => {
    const flags = ["--snapshot-count=5", "--snapshot-catchup-entries=1"];
    const { servers, fixture, put } = await setUp(t, 3, { flags });
    const endpoints = servers.endpoints.slice(0, 1);
    await fixture.once({ endpoints });
    for (let i = 0; i < 3; i++) await put("before");
    await servers.members[0]!.kill();
    for (let i = 0; i < 30; i++) await put("missed", { at: 1 });
    await servers.members[0]!.restart();
    const revision = await put("after");
    await fixture.once({ endpoints });
    const timelines = await fixture.timelines();
    assert.deepEqual([timelines.length, timelines.at(-1)!.lastRevision], [2, revision]);
  });

  test("takes the next snapshot although the last one has a time in the future", async (t) => {
    const { fixture, put } = await setUp(t);
    await fixture.once();
    const { archive } = fixture;
    const [timeline] = (await fixture.timelines()) as [Timeline];
    const { clusterId } = timeline.snapshots[0]!.run;
    const { file, settings } = await readSnapshot(archive, timeline.snapshots[0]!);
    const facts = { ...timeline.snapshots[0]!, timeMs: 2 * Date.now(), settings };
    const parent = await readLogTail(archive, timeline);
    await new RunWriter(archive, clusterId, parent).putSnapshot(file, facts);
    const revision = await put("key");
    await fixture.once();
    assert.equal((await fixture.timelines())[0]!.snapshots.at(-1)!.revision, revision);
  });

  test("of an idle cluster uploads nothing, not even snapshots, and stays young", async (t) => {
    const { fixture } = await setUp(t);
    const backup = await fixture.start({ snapshotIntervalMs: 1 });
    await fixture.complete(backup);
    const { uploads } = fixture;
    await fixture.complete(backup);
    assert.deepEqual([fixture.uploads, fixture.healthProblemOf(backup)], [uploads, undefined]);
  });

  test("takes snapshots at the interval, and deletes what has expired", async (t) => {
    const { fixture, put } = await setUp(t);
    await fixture.start({ snapshotIntervalMs: 1, retentionMs: 1 });
    const [first] = (await fixture.timelines())[0]!.snapshots;
    await until(async () => {
      await put("key");
      const [timeline] = await fixture.timelines();
      return (timeline?.snapshots[0]?.index ?? 0) > first!.index;
    });
  });

  // Guards against Litestream's issue 781, in which nothing was saved until the new position had
  // passed the old one.
  for (const writes of [0, 20]) {
    test(`begins a timeline for a restored cluster with ${writes} new writes`, async (t) => {
      const { servers, fixture, put } = await setUp(t);
      const snapshot = await servers.snapshot();
      for (let i = 0; i < 10; i++) await put("old");
      await fixture.once();
      await servers.restore(snapshot);
      for (let i = 0; i < writes; i++) await put("new");
      await fixture.once();
      const timelines = await fixture.timelines();
      assert.deepEqual(
        timelines.map(({ lastRevision }) => lastRevision),
        [11, 1 + writes],
      );
    });
  }

  test("stores what it has of a lost cluster before it follows the restored one", async (t) => {
    const { servers, fixture, put } = await setUp(t);
    const snapshot = await servers.snapshot();
    const backup = await fixture.start();
    await fixture.complete(backup);
    fixture.outage = "unavailable";
    const revision = await put("last words");
    await until(() => backup.status.bufferedBytes > 0);
    await servers.restore(snapshot);
    await until(() => backup.status.gaps === 1);
    fixture.outage = undefined;
    await until(async () => (await fixture.timelines()).length === 2);
    assert.equal((await fixture.timelines())[0]!.lastRevision, revision);
  });

  test("refuses the destination of another cluster", async (t) => {
    const { servers, fixture } = await setUp(t);
    await fixture.once();
    await servers.restore(await servers.snapshot(), { newClusterId: true });
    await assert.rejects(fixture.once(), /each cluster needs a destination of its own/);
  });

  for (const fault of ["cut off", "paused", "killed"] as const) {
    test(`goes on in the same timeline when its member is ${fault}`, async (t) => {
      const { servers, fixture, put } = await setUp(t, 3);
      const backup = await fixture.start({ access: { dial, timeoutMs: 2000 } });
      await fixture.complete(backup);
      const [member] = servers.members;
      if (fault === "cut off") await servers.partition([member!]);
      else await (fault === "paused" ? member!.pause() : member!.kill());
      const revision = await put("key", { at: 1 });
      await until(() => backup.status.revision! >= revision);
      const timelines = await fixture.timelines();
      assert.deepEqual(
        timelines.map(({ gaps }) => gaps),
        [[]],
      );
    });
  }

  test("keeps a bounded buffer while the destination is away, and loses nothing", async (t) => {
    const { fixture, put } = await setUp(t);
    const backup = await fixture.start();
    await fixture.complete(backup);
    fixture.outage = "full";
    for (let i = 0; i < 40; i++) await put("big", { bytes: 1 << 20 });
    await until(
      () => backup.status.bufferedBytes >= BUFFER_BYTES_MAX && backup.status.failures > 1,
    );
    assert.ok(backup.status.bufferedBytes < BUFFER_BYTES_MAX + (2 << 20));
    backup.status.completeMs -= 3_600_000;
    assert.match(fixture.healthProblemOf(backup)!, /^the backup is 1h.* old; the store is full$/);
    fixture.outage = undefined;
    await until(
      () => backup.status.revision === 41 && fixture.healthProblemOf(backup) === undefined,
    );
    const entries = await fixture.entries((await fixture.timelines())[0]!);
    assert.equal(entries.filter(({ data }) => data.length > 1 << 20).length, 40);
  });

  test("ends if the destination refuses its first upload, but not a later one", async (t) => {
    const { fixture, put } = await setUp(t);
    fixture.outage = "refused";
    await assert.rejects(fixture.make().run(), /the store is refused/);
    fixture.outage = undefined;
    const backup = await fixture.start();
    fixture.outage = "refused";
    const revision = await put("key");
    await until(() => backup.status.failures > 0);
    fixture.outage = undefined;
    await until(() => backup.status.revision === revision);
  });

  test("needs root, and has the log-ins but none of their tokens", async (t) => {
    const users = { root: "the-password", guest: { password: "other" } };
    const { fixture, clients } = await setUp(t, 1, { users });
    const as = (username: string, password: string) => ({
      access: { dial, timeoutMs: 30_000, username, password },
    });
    const logIn = () =>
      clients[0]!.call(Auth.method.authenticate, { name: "root", password: users.root });
    await assert.rejects(fixture.make().run(), /user name is empty.*role root/);
    await assert.rejects(fixture.make(as("guest", "other")).run(), /permission denied.*role root/);
    const tokens = [(await logIn()).token];
    await fixture.once(as("root", users.root));
    for (let logins = 0; logins < 3; logins++) tokens.push((await logIn()).token);
    await fixture.once(as("root", users.root));
    const [{ snapshots, segments }] = (await fixture.timelines()) as [Timeline];
    const parts: Uint8Array[] = [];
    for await (const part of (await readSnapshot(fixture.archive, snapshots[0]!)).file) {
      parts.push(part);
    }
    const logins: api.InternalAuthenticateRequest[] = [];
    for await (const entries of readEntries(
      fixture.archive,
      segments,
      segments[0]!.firstIndex - 1,
    )) {
      for (const { data } of entries.filter(isRequest)) {
        parts.push(data);
        const { authenticate } = decodeMessage(api.InternalRaftRequest, data);
        if (authenticate?.name === "root") logins.push(authenticate);
      }
    }
    const text = Buffer.concat(parts).toString("latin1");
    const secrets = [users.root, ...tokens.map((token) => token.split(".")[0]!)];
    assert.deepEqual(
      secrets.filter((secret) => text.includes(secret)),
      [],
    );
    assert.ok(logins.length >= 4 && logins.every(({ simpleToken }) => simpleToken === ""));
  });
});
