/**
 * Runs `quordutl backup` as a process. Covers opening the result with real etcd, bringing keys back
 * with `quordctl import`, signals, and a full disk.
 *
 *   npm run suite -- restore
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { existsSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { api, REQUEST } from "../../../src/wire/proto/index.ts";
import { Recorder } from "../../../src/commands/quordutl/backup/testkit.ts";
import { ctlProgram, type Kind, utlProgram } from "../../lib/binaries.ts";
import {
  endWithUs,
  freshDir,
  type Member,
  run,
  spawnMember,
  startMember,
} from "../../lib/processes.ts";
import { until } from "../../lib/until.ts";

const UTL = utlProgram("quord");
const PATIENT = ["--dial-timeout=1m", "--command-timeout=1m"];
const recorder = await Recorder.open(freshDir());
const { original, folder } = recorder;
const restoreTo = (dir: string) => ["backup", "restore", folder, "--data-dir", dir];

async function succeeds(program: string, args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await run(program, args);
  assert.equal(code, 0, stderr);
  return stdout;
}

function ctl(member: Member, ...args: string[]): Promise<string> {
  return succeeds(ctlProgram("quord"), ["--endpoints", member.endpoint, ...PATIENT, ...args]);
}

/** Returns the moment before the last 30 MB, which make a replay long enough to be interrupted. */
async function record(): Promise<{ revision: number; hash: string }> {
  await recorder.snapshot();
  original.request(REQUEST.leaseGrant, api.LeaseGrantRequest, { ID: 0x77n, TTL: 600 });
  original.request(REQUEST.authUserAdd, api.AuthUserAddRequest, {
    name: "ann",
    hashedPassword: "aGFzaA==",
  });
  original.put("leased", "v", 0x77n);
  original.put("shop/text", "1.10\n\u001b[31m");
  original.request(REQUEST.compaction, api.CompactionRequest, { revision: 2 });
  original.put("shop/deep/bytes", randomBytes(3000));
  original.put(Buffer.from("shop/\xff\x00", "latin1"), "");
  const then = { revision: original.revision, hash: original.fingerprint()["HashKV"]! };
  for (let i = 0; i < 300; i++) {
    original.put("shop/text", new Uint8Array(100_000));
    if (i % 10 === 9) await recorder.segment();
  }
  await original.close();
  return then;
}

async function startRestored(kind: Kind, flags: readonly string[]): Promise<Member> {
  const dir = join(freshDir(), "new");
  await succeeds(UTL, [...restoreTo(dir), `--at=${then.revision}`, ...flags]);
  return startMember(kind, { dir });
}

async function opens(kind: Kind): Promise<void> {
  const plain = await startRestored(kind, ["--bump-revision=0"]);
  assert.match(await ctl(plain, "endpoint", "hashkv"), new RegExp(`, ${then.hash}\\b`));
  assert.match(await ctl(plain, "lease", "timetolive", "77", "--keys"), /TTL\(600s\).*\[leased\]/);
  assert.equal(await ctl(plain, "user", "list"), "ann\n");
  await plain.kill();
  const dir = join(freshDir(), "new");
  const { newRevision } = JSON.parse(await succeeds(UTL, [...restoreTo(dir), "-w=json"]));
  assert.ok(newRevision >= 2_000_000_000);
  const bumped = await startMember(kind, { dir });
  const { header } = JSON.parse(await ctl(bumped, "put", "a", "b", "-w=json"));
  assert.equal(header.revision, newRevision + 1);
  await assert.rejects(ctl(bumped, "get", "leased", `--rev=${then.revision}`), /compacted/);
  await bumped.kill();
}

async function importsWhatGetPrints(): Promise<void> {
  const file = join(freshDir(), "shop.yaml");
  const get = ["backup", "get", folder, "shop/", "--prefix", `--at=${then.revision}`];
  writeFileSync(file, await succeeds(UTL, get), "latin1");
  const [restored, empty] = await Promise.all([startRestored("quord", []), startMember("quord")]);
  await ctl(empty, "import", file, "--prefix=shop/");
  const pairs = (member: Member) => ctl(member, "get", "shop/", "--prefix", "--hex");
  assert.equal(await pairs(empty), await pairs(restored));
  assert.equal((await pairs(empty)).split("\n").length, 2 * 3 + 1);
  await Promise.all([restored.kill(), empty.kill()]);
}

/** Interrupts a restore with a signal. If the restore ends before the signal, it is tried again. */
async function survives(signal: NodeJS.Signals, attempts = 3): Promise<void> {
  const parent = freshDir();
  const child = spawn(UTL, restoreTo(join(parent, "new")), { stdio: "ignore" });
  endWithUs(child);
  const closed = once(child, "close");
  const database = join(parent, "new/.restoring/member/snap/db");
  await until(() => child.exitCode !== null || existsSync(database));
  child.kill(signal);
  const [status] = await closed;
  if (status === 0 && attempts > 1) return survives(signal, attempts - 1);
  assert.equal(status, signal === "SIGKILL" ? null : 5);
  await needsAnotherRestore(join(parent, "new"));
}

async function needsAnotherRestore(dir: string): Promise<void> {
  const member = await spawnMember("quord", { dir });
  await assert.rejects(member.serving(), /restore into .* is not finished/);
  const { code } = await member.exited;
  assert.deepEqual([code, readdirSync(dir)], [1, [".restoring"]]);
  await succeeds(UTL, [...restoreTo(dir), "--at=2"]);
  assert.deepEqual(readdirSync(dir), ["member"]);
}

/** A limit on the size of files fails a write as a full disk does, and needs no mount. */
async function fills(blocks: number): Promise<void> {
  const parent = freshDir();
  const limited = ["-c", `trap '' XFSZ; ulimit -f ${blocks}; exec "$@"`, "bash", UTL];
  const { code, stderr } = await run("bash", [...limited, ...restoreTo(join(parent, "new"))]);
  assert.match(stderr, /^Error: .*file too large/m);
  assert.equal(code, 1);
  await needsAnotherRestore(join(parent, "new"));
}

const then = await record();
const CLAIMS: Readonly<Record<string, () => Promise<void>>> = {
  "etcd serves the keys, leases and users, with and without a bump": () => opens("etcd"),
  "quordctl import takes what get prints, byte for byte": importsWhatGetPrints,
  "after SIGINT no member starts, and the next restore works": () => survives("SIGINT"),
  "so it is after kill -9": () => survives("SIGKILL"),
  "so it is without space for the snapshot": () => fills(4),
  "so it is without space for the replay": () => fills(20_000),
};
await Promise.all(
  Object.entries(CLAIMS).map(async ([claim, check]) => {
    await check();
    console.log(`ok  ${claim}`);
  }),
);
