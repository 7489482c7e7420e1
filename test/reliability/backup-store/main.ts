/**
 * `npm run suite -- backup-store [--quick | --large]`: archives in two real S3 servers, behind a relay that lets
 * requests fail, and on full disks. Everything runs in a network of its own. `--large` only sends
 * 2 GiB there and back, and prints the memory that this took.
 */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readdirSync } from "node:fs";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { build } from "esbuild";
import {
  type Archive,
  type ArchiveOptions,
  openArchive,
  readCatalog,
  readLogTail,
  RunWriter,
} from "../../../src/storage/archive/index.ts";
import {
  chunksOf,
  CLUSTER,
  prune,
  restored,
  ship,
  snap,
} from "../../../src/storage/archive/testkit.ts";
import { EXIT_SKIPPED, needPeer } from "../../lib/binaries.ts";
import { freshFile } from "../../lib/daemon.ts";
import { isWithin, Machine, must, runWithin } from "../../lib/machine.ts";
import { Pki } from "../../lib/pki.ts";
import { freshDir, run } from "../../lib/processes.ts";
import { needS3Server, startS3Server } from "./s3-server.ts";
import { backUpAndRestore, type Bucket } from "./commands.ts";
import { needRclone, startRclone } from "./rclone.ts";
import { type Fault, Relay } from "./relay.ts";
import { noise, thereAndBack } from "./transfer.ts";

needS3Server();
needRclone();
needPeer("etcd");
if (!isWithin()) {
  const status = runWithin();
  if (status === undefined) console.log("skipped: a network of its own needs root");
  process.exit(status ?? EXIT_SKIPPED);
}

const isLarge = process.argv.includes("--large");
new Machine().hosts = ["127.0.0.1 localhost s3.test backups.s3.test"];
const volumes = smallDisk(isLarge ? 2400 : 160);
const server = await startS3Server(volumes, ["-s3.domainName=s3.test"]);
const relay = await new Relay(server.port).listen();
const KEY_FILE = freshFile("key", randomBytes(32).toString("hex"));
const BUCKET = bucketBehind(relay);
const rclone = await startRclone();

function bucketBehind(front: Relay): Bucket {
  const env = { ...server.env, AWS_ENDPOINT_URL: `http://127.0.0.1:${front.port}` };
  const variables = Object.entries(env).map((pair) => pair.join("="));
  return { variables, keyFile: KEY_FILE, relay: front };
}

function smallDisk(mebibytes: number): string {
  const dir = `${freshDir()}/disk`;
  must(`mount --mkdir -t tmpfs -o size=${mebibytes}m tmpfs ${dir}`);
  process.prependListener("exit", () => must(`umount --lazy ${dir}`));
  return dir;
}

function open(prefix: string, flags: ArchiveOptions["flags"] = {}, more = {}): Archive {
  const env = { ...server.env, AWS_ENDPOINT_URL_S3: `http://127.0.0.1:${relay.port}`, ...more };
  return openArchive(`s3://backups/${prefix}`, { flags, env });
}

const count = (pattern: RegExp): number => relay.requests.filter((one) => pattern.test(one)).length;

/** Aborts the unfinished multipart uploads below the archive's prefix, and returns their number. */
async function unfinishedUploads({ store }: Archive): Promise<number> {
  const before = count(/^DELETE.*uploadId/);
  await store.sweep("", Date.now() + 3_600_000);
  return count(/^DELETE.*uploadId/) - before;
}

const CHECKS: Record<string, () => Promise<void>> = {
  async "2 GiB go there and back, encrypted"() {
    // The memory of the TypeScript compiler and of the relay must not count, so the transfer runs
    // as a bundle in its own process.
    const outfile = `${freshDir()}/large.mjs`;
    const options = { flags: { "encryption-key-file": KEY_FILE }, env: server.env };
    const contents = `
      import { openArchive } from "../../../src/storage/archive/index.ts";
      import { thereAndBack } from "./transfer.ts";
      await thereAndBack(openArchive("s3://backups/large", ${JSON.stringify(options)}), 2048);
      console.log(process.resourceUsage().maxRSS / 1024);`;
    const stdin = { contents, resolveDir: import.meta.dirname };
    await build({ stdin, outfile, bundle: true, platform: "node", format: "esm" });
    const { code, stdout, stderr } = await run(process.execPath, [outfile], { timeoutMs: 900_000 });
    assert.equal(code, 0, stderr);
    console.log(`peak memory: ${Number(stdout).toFixed(0)} MiB`);
    assert.ok(Number(stdout) < 200);
  },

  async "1,101 objects are listed in two requests, restored and pruned"() {
    const [archive, neighbour] = [open("a b+c&ü/prod"), open("a b+c&ü/prod-eu")];
    await snap(new RunWriter(neighbour, 0xeen), 1);
    const writer = new RunWriter(archive, CLUSTER);
    await snap(writer, 1);
    for (let index = 2; index <= 1101; index++) await ship(writer, index, index);
    relay.requests.length = 0;
    const { timelines } = await readCatalog(archive);
    assert.deepEqual([timelines[0]!.segments.length, relay.requests.length], [1100, 2]);
    assert.equal((await restored(archive)).split(" ").length, 1101);
    const next = new RunWriter(archive, CLUSTER, await readLogTail(archive, timelines[0]!));
    await snap(next, 1101);
    await ship(next, 1102, 1103);
    await prune(archive, { keepMs: 0, nowMs: Date.now() });
    assert.equal(count(/^POST.*delete/), 3);
    assert.equal(
      (await Readable.from(archive.store.list("")).toArray()).length,
      4,
      "with a record",
    );
    assert.equal(await restored(archive), "state1101 a1102 a1103");
    assert.equal(await restored(neighbour), "state1");
  },

  async "a snapshot in parts survives 503s, web pages, lost answers and broken downloads"() {
    const faults: Record<string, (Fault | undefined)[]> = {
      POST: ["503", undefined, "page", "lost"],
      PUT: ["503", "page", undefined, "lost", undefined, "503"],
      GET: ["page", undefined, "503", "page", "cut", "cut", "lost", "cut"],
    };
    relay.fault = (request) => faults[request.split(" ")[0]!]?.shift();
    await thereAndBack(open("parts", { "encryption-key-file": KEY_FILE }), 20);
    assert.deepEqual(Object.values(faults).flat(), []);
    assert.equal(count(/partNumber/), 3 + 4);
  },

  async "the server's ETags prove uploads at no further request, also with its encryption"() {
    for (const kind of ["", "AES256"]) {
      const archive = open(`proof${kind}`, { "s3-sse": kind });
      const writer = new RunWriter(archive, CLUSTER);
      relay.requests.length = 0;
      const objects = [await snap(writer, 1, noise(9)), await ship(writer, 2, 2)];
      const methods = relay.requests.map((one) => one.split(" ")[0]);
      assert.equal(methods.join(" "), "POST PUT PUT POST GET PUT");
      for (const { name, bytes } of objects) {
        assert.equal(await archive.store.sizeOf(name), bytes);
        const { headers } = await server.fetch(`backups/proof${kind}/${name}`, { method: "HEAD" });
        assert.equal(headers.get("x-amz-server-side-encryption") ?? "", kind);
      }
      assert.equal(await archive.store.sizeOf(objects[0]!.name.slice(0, -1)), undefined);
      const behind = archive.store.list("", undefined, objects[0]!.name);
      assert.deepEqual(
        await Readable.from(behind)
          .map(({ name }) => name)
          .toArray(),
        [objects[1]!.name],
      );
    }
  },

  async "a bucket with Object Lock takes uploads and deletions"() {
    const rule = "<DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention>";
    const lock = `<ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule>${rule}</Rule>`;
    const body = `<ObjectLockConfiguration>${lock}</ObjectLockConfiguration>`;
    const headers = { "x-amz-bucket-object-lock-enabled": "true" };
    assert.ok((await server.fetch("locked", { method: "PUT", headers })).ok);
    assert.ok((await server.fetch("locked?object-lock", { method: "PUT", body })).ok);
    const archive = openArchive("s3://locked/prod", { flags: {}, env: server.env });
    await thereAndBack(archive, 9);
    const { name } = await snap(new RunWriter(archive, CLUSTER), 2);
    await archive.store.delete([name]);
    assert.equal(await archive.store.sizeOf(name), undefined);
  },

  async "a failed upload leaves no object and no parts, and a killed one is swept"() {
    const archive = open("failed");
    async function* breaking(): AsyncIterable<Uint8Array> {
      yield* noise(10);
      throw new Error("the member went away");
    }
    const upload = () => snap(new RunWriter(archive, CLUSTER), 1, breaking());
    await assert.rejects(upload, /the member went away/);
    assert.equal(await unfinishedUploads(archive), 0);
    relay.fault = (request) => (request.startsWith("DELETE") ? "503" : undefined);
    await assert.rejects(upload, /the member went away/);
    relay.fault = () => undefined;
    assert.deepEqual([await unfinishedUploads(archive), await unfinishedUploads(archive)], [1, 0]);
    assert.deepEqual((await readCatalog(archive)).timelines, []);
  },

  async "a flipped bit, a missing object, a wrong key and a second cluster are named"() {
    const archive = open("damage", { "encryption-key-file": KEY_FILE });
    const writer = new RunWriter(archive, CLUSTER);
    await snap(writer, 1);
    const [segment, last] = [await ship(writer, 2, 3), await ship(writer, 4, 5)];
    const wrong = { "encryption-key-file": freshFile("key", randomBytes(32).toString("base64")) };
    await assert.rejects(restored(open("damage", wrong)), /wrong key/);
    const bytes = await buffer(archive.store.get(segment.name));
    bytes[50]! ^= 1;
    await archive.store.put(segment.name, chunksOf(bytes));
    await assert.rejects(restored(archive), { message: new RegExp(`${segment.name} is damaged`) });
    await archive.store.delete([segment.name]);
    await assert.rejects(restored(archive), { message: new RegExp(`missing before ${last.name}`) });
    await assert.rejects(buffer(archive.store.get(segment.name)), { problem: "missing" });
    await snap(new RunWriter(archive, 0xeen), 1);
    await assert.rejects(restored(archive), /2 clusters \(c1, ee\)/);
  },

  async "wrong keys and a wrong bucket are refused at the first try"() {
    const wrong = open("any", {}, { AWS_SECRET_ACCESS_KEY: "wrong" });
    await assert.rejects(readCatalog(wrong), /403 SignatureDoesNotMatch/);
    assert.equal(relay.requests.length, 1);
    const absent = openArchive("s3://absent", { flags: {}, env: server.env });
    await assert.rejects(readCatalog(absent), /404 NoSuchBucket/);
  },

  async "TLS needs the CA bundle, and the bucket may stand in the host"() {
    const pki = new Pki();
    pki.issue("s3", { hosts: "DNS:backups.s3.test" });
    const tls = await new Relay(server.port).listen({
      key: pki.read("s3.key"),
      cert: pki.read("s3.crt"),
    });
    const flags = { "s3-endpoint": `https://s3.test:${tls.port}`, "s3-virtual-host": true };
    await assert.rejects(readCatalog(open("tls", flags)), /certificate/);
    const archive = open("tls", flags, { AWS_CA_BUNDLE: pki.path("ca.crt") });
    await snap(new RunWriter(archive, CLUSTER), 1);
    assert.equal(await restored(archive), "state1");
    assert.match(tls.requests[0]!, /^PUT \/tls\/quord-v1/);
  },

  "the commands back quord up through 503s, and restore it": () =>
    backUpAndRestore("quord", BUCKET),

  "the commands take snapshots of etcd, and restore one": () => backUpAndRestore("etcd", BUCKET),

  async "the commands back quord up to rclone, and restore it"() {
    await backUpAndRestore("quord", bucketBehind(await new Relay(rclone.port).listen()));
  },

  async "rclone takes uploads in parts, and its objects are listed, swept and pruned"() {
    const endpoint = { AWS_ENDPOINT_URL_S3: `http://127.0.0.1:${rclone.port}` };
    const archive = open("a b+c&ü/prod", {}, endpoint);
    await archive.store.sweep("", Date.now());
    await thereAndBack(open("parts", {}, endpoint), 20);
    const writer = new RunWriter(archive, CLUSTER);
    await snap(writer, 1);
    for (let index = 2; index <= 1101; index++) await ship(writer, index, index);
    assert.equal((await restored(archive)).split(" ").length, 1101);
    const { name } = await snap(writer, 1101);
    await ship(writer, 1102, 1103);
    const later = await Array.fromAsync(archive.store.list("", undefined, name));
    assert.equal(later.length, 1);
    await prune(archive, { keepMs: 0, nowMs: Date.now() });
    assert.equal((await readCatalog(archive)).timelines[0]!.snapshots.length, 1);
    assert.equal(await restored(archive), "state1101 a1102 a1103");
  },

  async "nothing is written below the mount point of a folder, until a share is there again"() {
    for (const folder of ["", "/prod"]) {
      const [share, copy] = [freshDir(), freshDir()];
      must(`mount -t tmpfs tmpfs ${share}`);
      const archive = openArchive(share + folder, { flags: {}, env: {} });
      const writer = new RunWriter(archive, CLUSTER);
      await snap(writer, 1);
      must(`mount --bind ${share} ${copy}`);
      must(`umount ${share}`);
      await assert.rejects(ship(writer, 2, 2), /has vanished/);
      await assert.rejects(readCatalog(archive), /has vanished/);
      assert.deepEqual(readdirSync(share), []);
      // A share that is mounted again may have another device.
      must(`mount -t tmpfs tmpfs ${share}`);
      must(`cp -a ${copy}/. ${share}`);
      await ship(writer, 2, 2);
      assert.equal(await restored(archive), "state1 a2");
      must(`umount ${share} ${copy}`);
    }
  },

  async "a full folder says so, keeps nothing of the object, and takes the next one"() {
    const disk = smallDisk(1);
    const archive = openArchive(disk, { flags: {}, env: {} });
    const writer = new RunWriter(archive, CLUSTER);
    await snap(writer, 1);
    await assert.rejects(snap(writer, 2, noise(2)), /destination is full.*no space left/);
    const files = readdirSync(disk, { recursive: true, withFileTypes: true });
    assert.equal(files.filter((file) => file.isFile()).length, 1);
    await ship(writer, 2, 2);
    assert.equal(await restored(archive), "state1 a2");
  },

  async "a full S3 server fails the upload, and keeps what it has"() {
    const archive = open("full");
    const writer = new RunWriter(archive, CLUSTER);
    await snap(writer, 1);
    const failure = await snap(writer, 2, noise(400)).then(assert.fail as () => never, String);
    console.log(failure);
    assert.match(failure, /cannot write s3:.*\.snapshot: .*S3 answered/);
    assert.equal(await restored(archive), "state1");
  },
};

let failed = 0;
const skipped = isLarge
  ? /^(?!2 GiB)/
  : process.argv.includes("--quick")
    ? /^[12]|full S3/
    : /^2 GiB/;
const checks = Object.entries(CHECKS).filter(([claim]) => !skipped.test(claim));
for (const [claim, check] of checks) {
  relay.requests.length = 0;
  relay.fault = () => undefined;
  const startMs = performance.now();
  const error = await check().catch((thrown: unknown) => thrown);
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
  console.log(`${error === undefined ? "ok    " : "FAILED"} ${claim} (${seconds} s)`);
  if (error !== undefined) console.log(error);
  if (error !== undefined) failed++;
}
await Promise.all([server, rclone].map(({ daemon }) => daemon.stop("SIGKILL")));
console.log(`${checks.length - failed} passed, ${failed} failed`);
process.exit(failed === 0 ? 0 : 1);
