/** Scenarios in which a running member loses its power. */
import assert from "node:assert/strict";
import { cpSync, readdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { SEGMENT_BYTES } from "../../../src/storage/wal/index.ts";
import { KV, Maintenance } from "../../lib/api.ts";
import { freshFile } from "../../lib/daemon.ts";
import type { Client } from "../../lib/grpc.ts";
import { freshDir } from "../../lib/processes.ts";
import { eventually } from "../../lib/until.ts";
import { assertKept, History } from "./history.ts";
import { checkMember, poll, Server, type Settings, succeed } from "./programs.ts";
import type { Recorder, Recovery, Scenario } from "./scenario.ts";

/** A few puts are enough for commits of the database file, and for snapshots of the log. */
const EAGER: readonly string[] = ["--backend-batch-limit=3", "--snapshot-count=20", "--max-wals=1"];
const KEY = Uint8Array.of(0);

export const MEMBER_SCENARIOS: readonly Scenario[] = [
  { name: "first-start", weight: 3, record: (recorder) => firstStart(recorder, {}) },
  { name: "first-start-listed", weight: 3, record: firstStartListed },
  { name: "compaction", weight: 6, record: compaction },
  { name: "repacking", weight: 4, record: repacking },
  { name: "next-segment", weight: 1, record: nextSegment },
  { name: "leader-snapshot", weight: 3, record: leaderSnapshot },
];

async function firstStart(recorder: Recorder, more: Partial<Settings>): Promise<Recovery> {
  const settings = { dir: join(recorder.path, "lib/data"), ...more };
  const history = new History((revision) => recorder.acknowledge({ revision }));
  recorder.begin();
  await using server = await Server.spawn(settings);
  await history.write(await server.serving(), 2);
  return { check: ({ revision }) => checkMember(settings, { history, revision }) };
}

/** A members file and `--peer-auto-tls` add small files, which a cut must not leave empty. */
function firstStartListed(recorder: Recorder): Promise<Recovery> {
  const url = "https://127.0.0.1:2380";
  const flags = [
    `--members-file=${freshFile("members", `m=${url}\n`)}`,
    `--listen-peer-urls=${url}`,
    `--initial-advertise-peer-urls=${url}`,
    "--peer-auto-tls",
  ];
  return firstStart(recorder, { walDir: join(recorder.path, "log/wal"), flags });
}

/** Compacts and defragments under load, and does so again after a kill and a restart. */
async function compaction(recorder: Recorder): Promise<Recovery> {
  const settings = {
    dir: join(recorder.path, "data"),
    flags: [...EAGER, "--compaction-batch-limit=5"],
  };
  const history = new History((revision) => recorder.acknowledge({ revision }));
  const compact = async (client: Client, compacted: number): Promise<void> => {
    const request = { revision: BigInt(compacted), physical: true };
    await isCompacted(() => client.call(KV.method.compact, request));
    recorder.acknowledge({ compacted });
    await eventually(() => client.call(Maintenance.method.defragment, {}));
  };
  for (const isFirst of [true, false]) {
    await using server = await Server.spawn(settings);
    const client = await server.serving();
    await history.write(client, isFirst ? 30 : 4);
    if (isFirst) recorder.begin();
    await Promise.all([compact(client, history.revision), history.write(client, 8)]);
    await history.write(client, 2);
  }
  return {
    check: ({ revision, compacted }) => {
      const also = (client: Client): Promise<void> => checkCompacted(client, compacted);
      return checkMember(settings, { history, revision, also });
    },
  };
}

/** Defragments under load. Enough keys outlive the compaction that its leaves are left sparse. */
async function repacking(recorder: Recorder): Promise<Recovery> {
  const settings = { dir: join(recorder.path, "data") };
  const history = new History((revision) => recorder.acknowledge({ revision }), 97);
  await using server = await Server.spawn(settings);
  const client = await server.serving();
  const { status, defragment } = Maintenance.method;
  await history.write(client, 100);
  const request = { revision: BigInt(history.revision), physical: true };
  await isCompacted(() => client.call(KV.method.compact, request));
  const { dbSize } = await eventually(() => client.call(status, {}));
  recorder.begin();
  await Promise.all([eventually(() => client.call(defragment, {})), history.write(client, 4)]);
  const after = await eventually(() => client.call(status, {}));
  assert.ok(after.dbSize < dbSize, "the defragmentation has freed something");
  return { check: ({ revision }) => checkMember(settings, { history, revision }) };
}

async function checkCompacted(client: Client, compacted: number): Promise<void> {
  if (compacted === 0) return;
  const request = { key: KEY, revision: BigInt(compacted - 1) };
  const isKept = await isCompacted(() => client.call(KV.method.range, request));
  assert.ok(isKept, `the compaction at revision ${compacted} is lost`);
}

/** Repeats a call until it succeeds (false), or is refused for a compacted revision (true). */
function isCompacted(call: () => Promise<unknown>): Promise<boolean> {
  return eventually(async () => {
    try {
      await call();
      return false;
    } catch (error) {
      if (!String(error).includes("has been compacted")) throw error;
      return true;
    }
  });
}

/** The log goes on in its second segment, and the first one is deleted. */
async function nextSegment(recorder: Recorder): Promise<Recovery> {
  const settings = { dir: join(recorder.path, "data"), flags: EAGER };
  const wal = join(settings.dir, "member/wal");
  const history = new History((revision) => recorder.acknowledge({ revision }));
  await using server = await Server.spawn(settings);
  const client = await server.serving();
  await history.write(client, 2);
  await fillLog(server, SEGMENT_BYTES - 30_000);
  // Otherwise most cuts would fall among the zeros that prepare the next segment.
  await poll(() => statSync(join(wal, "0.tmp")).size === SEGMENT_BYTES);
  recorder.begin();
  await poll(async () => {
    await history.write(client, 3);
    return !readdirSync(wal).some((name) => name.startsWith("0000000000000000-"));
  });
  return { check: ({ revision }) => checkMember(settings, { history, revision }) };
}

/** Fills the log up to about `bytes`. The store stays small, because the puts are never run. */
async function fillLog({ client, member }: Server, bytes: number): Promise<void> {
  await poll(async () => {
    const metrics = await (await fetch(`http://${member.endpoint}/metrics`)).text();
    const left = bytes - Number(/^etcd_disk_wal_write_bytes_total (.+)/m.exec(metrics)![1]);
    if (left <= 0) return true;
    const put = { key: KEY, value: Buffer.alloc(Math.min(left, 1_400_000), 1) };
    const failure = [{ request: { case: "requestPut" as const, value: put } }];
    await client.call(KV.method.txn, { failure }).catch(() => {});
    return false;
  });
}

/**
 * A follower comes back, and needs a snapshot. The third member stays down from then on, so each
 * acknowledged put must be on the follower's disk.
 */
async function leaderSnapshot(recorder: Recorder): Promise<Recovery> {
  const leader = voter(1, freshDir());
  const follower = voter(2, join(recorder.path, "data"));
  let isInQuorum = true;
  const history = new History((revision) => isInQuorum && recorder.acknowledge({ revision }));
  await whileServing([leader, follower], ({ client }) => history.write(client, 2));
  isInQuorum = false;
  const trimming = { ...leader, flags: [...leader.flags!, "--snapshot-count=40"] };
  await whileServing([trimming, voter(3, freshDir())], async ({ client, member }) => {
    await history.write(client, 15);
    await poll(() => member.log().includes("saved snapshot"));
  });
  isInQuorum = true;
  recorder.begin();
  await whileServing([follower, leader], async ({ client, member }) => {
    await history.write(client, 2);
    await poll(() => member.log().includes("applied snapshot"));
  });
  const copy = freshDir();
  return {
    check: async ({ revision: acknowledged }) => {
      // The leader would make up for a loss, so the follower's own files are read first.
      const args = ["takeover", follower.dir, "--dry-run", "--force", "-w", "json"];
      assertKept({ found: JSON.parse(await succeed("quordutl", args)).revision, acknowledged });
      rmSync(copy, { recursive: true });
      cpSync(leader.dir, copy, { recursive: true });
      await using server = await Server.spawn({ ...leader, dir: copy });
      await checkMember(follower, { history, revision: history.revision });
      server.assertNoAlarm();
    },
  };
}

function voter(number: number, dir: string): Settings {
  const cluster = [1, 2, 3].map((each) => `m${each}=http://127.0.0.1:${4000 + each}`);
  const flags = [`--initial-cluster=${cluster.join()}`, "--snapshot-catchup-entries=1"];
  return { dir, name: `m${number}`, ports: { client: 3000 + number, peer: 4000 + number }, flags };
}

/** Runs two members of a cluster during `work`, which gets the first one. */
async function whileServing(
  members: readonly [Settings, Settings],
  work: (first: Server) => Promise<void>,
): Promise<void> {
  await using first = await Server.spawn(members[0]);
  await using second = await Server.spawn(members[1]);
  await Promise.all([first.serving(), second.serving()]);
  await work(first);
}
