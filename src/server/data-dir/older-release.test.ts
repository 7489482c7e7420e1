import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { Logger } from "../../common/observe/index.ts";
import { MESSAGE_TYPE, message as newMessage } from "../../wire/proto/index.ts";
import { dataDirPaths } from "../../storage/disk/index.ts";
import { decodeSnapFile } from "../../storage/wal/index.ts";
import type { ClusterMember } from "../../state/cluster/index.ts";
import type { PeerInbox } from "../../consensus/member/index.ts";
import { makeConfig } from "../config/config.ts";
import { parseFlags } from "../config/flags.ts";
import { machine } from "../process/host.ts";
import { NO_NETWORK } from "../process/no-network.ts";
import { TestServer } from "../serve/testkit.ts";
import { bootIn, type BootOptions } from "./boot.ts";
import { inspectDirectory } from "./inspect.ts";

// Directories that etcd 3.2.21, 3.3.25, 3.4.23 and 3.5.16 wrote. In the archive, NAME/facts.json
// says how each was made, and has the old server's answers.
const ARCHIVE = join(import.meta.dirname, "../../../test/data/older-etcd.tar.gz");

const root = mkdtempSync(join(tmpdir(), "older-"));
// A member's own timers do not keep the process alive.
const alive = setInterval(() => {}, 1000);
before(() => void execFileSync("tar", ["xzf", ARCHIVE, "-C", root]));
after(() => {
  clearInterval(alive);
  rmSync(root, { recursive: true });
});

function copyOf(name: string, member = "n1"): string {
  const dataDir = mkdtempSync(join(root, "copy-"));
  cpSync(join(root, name, member), dataDir, { recursive: true });
  return dataDir;
}

const configOf = (dataDir: string, ...flags: string[]) =>
  makeConfig(parseFlags([`--data-dir=${dataDir}`, ...flags], {}));

async function boot(dataDir: string, more: Partial<BootOptions> = {}) {
  const options = {
    config: configOf(dataDir),
    logger: new Logger({ level: "fatal" }),
    onRevision: () => {},
    flush: () => {},
    onFatal: (error: unknown) => assert.fail(error as Error),
    ...more,
  };
  return (await bootIn(dataDirPaths(options.config), options, machine())).member;
}

function filesOf(dataDir: string): string[] {
  const found = readdirSync(dataDir, { recursive: true, withFileTypes: true });
  return found
    .filter((one) => one.isFile())
    .map((one) => join(one.parentPath, one.name))
    .sort();
}

const digestsOf = (dataDir: string) =>
  filesOf(dataDir).map((path) => [path, createHash("sha1").update(readFileSync(path)).digest()]);

const newestSnap = (dataDir: string) =>
  filesOf(dataDir).findLast((path) => path.endsWith(".snap"))!;

const rolesOf = (members: readonly ClusterMember[]) =>
  members.map(({ name, isLearner }) => [name, isLearner ? "learner" : "voter"]).sort();

const answersOf = (name: string) =>
  JSON.parse(readFileSync(join(root, name, "facts.json"), "utf8")).answers;

for (const name of [
  "3.2-aged",
  "3.3-aged",
  "3.4-aged",
  "3.4-young",
  "3.5-aged",
  "3.5-young",
  "3.5-once-3.4",
  "3.5-once-3.4-aged",
  "3.5-once-restored",
]) {
  test(`${name} serves with its member, revision, users and leases`, async () => {
    const answers = answersOf(name);
    const server = await TestServer.start(copyOf(name), ["--name=n1"]);
    const { members, store, auth, lessor } = server.member.state;
    assert.deepEqual(rolesOf(members.list()), answers.members);
    assert.equal(store.currentRevision, answers.revision);
    assert.equal(auth.isEnabled, answers.users !== undefined);
    for (const user of answers.users ?? []) assert.ok(auth.users.get(user));
    for (const [id, ttl] of Object.entries(answers.grantedTtls)) {
      assert.equal(lessor.get(BigInt(`0x${id}`))?.ttlSeconds, ttl);
    }
    await server.stop();
  });
}

for (const name of ["3.5-promoted-young", "3.5-promoted-aged"]) {
  test(`${name} has three voters, and its page file says so after one start`, async () => {
    const dataDir = copyOf(name, "n2");
    const digests = digestsOf(dataDir);
    const { corrections } = (await inspectDirectory(configOf(dataDir)))!;
    assert.equal(corrections.filter((text) => text.includes("is a voter")).length, 2);
    assert.deepEqual(digestsOf(dataDir), digests);
    const member = await boot(dataDir);
    assert.deepEqual(rolesOf(member.state.members.list()), answersOf(name).members);
    const whileLocked = (await inspectDirectory(configOf(dataDir)))!;
    assert.deepEqual(rolesOf(whileLocked.members), answersOf(name).members);
    await member.stop();
    assert.deepEqual(await inspectDirectory(configOf(dataDir)), {
      ...whileLocked,
      corrections: [],
    });
  });
}

test("a promoted member can be forced to be the only one", async () => {
  const server = await TestServer.start(copyOf("3.5-promoted-aged", "n3"), ["--force-new-cluster"]);
  assert.equal(await server.put("a"), "done");
  await server.stop();
});

const REFUSED: readonly [string, RegExp, ((path: string) => void)?][] = [
  ["3.5-v2-in-log", /writes the key .config.db.host of the v2 API/],
  ["3.5-v2-in-snap", /holds keys .* of the v2 API/],
  ["3.5-aged", /no such file/, (path) => rmSync(path)],
  ["3.4-aged", /member.snap.\w+-\w+\.snap.*empty snapshot/, (path) => writeFileSync(path, "")],
];

for (const [name, says, damage] of REFUSED) {
  test(`${name} is refused unchanged, as an inspection foretells: ${says.source}`, async () => {
    const dataDir = copyOf(name);
    damage?.(newestSnap(dataDir));
    const digests = digestsOf(dataDir);
    const [message = ""] = (await inspectDirectory(configOf(dataDir)))!.refusals;
    assert.match(message, says);
    assert.match(message, /docs.guides.moving.md$/);
    await assert.rejects(boot(dataDir), { message });
    assert.deepEqual(digestsOf(dataDir), digests);
  });
}

test("the peers of a directory below 3.5 are asked before a file changes", async () => {
  const checkPeers = () => Promise.reject(new Error("too old"));
  const dataDir = copyOf("3.4-aged");
  const digests = digestsOf(dataDir);
  await assert.rejects(boot(dataDir, { checkPeers }), { message: "too old" });
  assert.deepEqual(digestsOf(dataDir), digests);
  await (await boot(copyOf("3.5-aged"), { checkPeers })).stop();
});

test("the version rises as far as the hold allows, and a hold cannot lower it", async () => {
  const dataDir = copyOf("3.4-aged");
  for (const hold of ["3.5", "3.6", undefined]) {
    const server = await TestServer.start(dataDir, hold ? [`--max-cluster-version=${hold}`] : []);
    const { members } = server.member.state;
    const version = `${hold ?? "3.7"}.0`;
    while (members.version < version) await new Promise(setImmediate);
    assert.deepEqual([members.version, members.storageVersion], [version, version]);
    await server.stop();
  }
  const config = configOf(dataDir, "--max-cluster-version=3.6");
  await assert.rejects(boot(dataDir, { config }), /cannot lower a cluster that has version 3.7/);
});

/** Starts a new member, and sends it the snapshot of a directory as a leader would. */
async function receive(name: string, more: Partial<BootOptions> = {}) {
  const source = join(root, name, "n1");
  const snapshot = decodeSnapFile(readFileSync(newestSnap(source)));
  const to = snapshot.meta.confState.voters[0]!;
  const dataDir = copyOf(name);
  for (const path of filesOf(dataDir)) rmSync(path);
  let inbox!: PeerInbox;
  const member = await boot(dataDir, {
    bootstrap: async () => ({
      ids: { memberId: to, clusterId: 1n },
      members: [],
      isFounder: false,
      hasServed: false,
    }),
    connect: (own) => {
      inbox = own;
      return NO_NETWORK;
    },
    ...more,
  });
  member.start();
  const sink = inbox.receiveSnapshot(
    newMessage({ type: MESSAGE_TYPE.snap, from: 1n, to, term: 9, snapshot }),
  );
  assert.ok("write" in sink);
  await sink.write(readFileSync(join(source, "member/snap/db")));
  return { member, sink, dataDir };
}

test("a snapshot from a leader of 3.5 has three voters", async () => {
  const restored = Promise.withResolvers<void>();
  const { member, sink } = await receive("3.5-promoted-aged", { onRestored: restored.resolve });
  await sink.finish();
  await restored.promise;
  assert.deepEqual(rolesOf(member.state.members.list()), answersOf("3.5-promoted-aged").members);
  await member.stop();
});

test("a leader's snapshot with v2 keys stops the member, and leaves no file", async () => {
  const fatal: unknown[] = [];
  const onFatal = (error: unknown) => void fatal.push(error);
  const { member, sink, dataDir } = await receive("3.5-v2-in-snap", { onFatal });
  await assert.rejects(sink.finish(), /v2 API/);
  assert.match(String(fatal), /v2 API/);
  assert.deepEqual(readdirSync(join(dataDir, "member/snap")), ["db"]);
  await member.stop();
});
