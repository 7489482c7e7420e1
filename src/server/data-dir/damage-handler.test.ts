import assert from "node:assert/strict";
import { cpSync, existsSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freshDir } from "../../../test/lib/processes.ts";
import { until } from "../../../test/lib/until.ts";
import { DamageError } from "../../common/base/index.ts";
import { Logger } from "../../common/observe/index.ts";
import { DiskError, type FileIo, nodeFileIo, prepareDataDir } from "../../storage/disk/index.ts";
import { systemError } from "../../storage/disk/memory-files.ts";
import { makeConfig, parseFlags } from "../config/index.ts";
import { machine } from "../process/index.ts";
import { LoopTime } from "../process/time.ts";
import { type Booted, bootIn } from "./boot.ts";
import { type Damage, DamagedError } from "./refusals.ts";

const DATABASE = "member/snap/db";
const SEGMENT = "member/wal/0000000000000000-0000000000000000.wal";
const RECORD = "member/wal/damaged";
const NAME = "a-name-in-the-page-file";
const OUTVOTED = new DamageError("state", "it is outvoted");

/** A data directory, and the way in which its last member has ended. */
class Fixture {
  readonly dataDir = join(freshDir(), "data");
  /** A test may replace single calls while the member runs. */
  readonly io: FileIo = { ...nodeFileIo };
  readonly time = new LoopTime();
  #end: { readonly damage?: Damage; readonly fatal?: unknown } | undefined;
  /** Is set in the turn of the failure, while `ended` may take longer. */
  hasFailed = false;

  path(file: string): string {
    return join(this.dataDir, file);
  }

  async start(...flags: string[]): Promise<Booted> {
    const { dataDir, io, time } = this;
    this.#end = undefined;
    const booted = await bootIn(
      await prepareDataDir({ dataDir, walDir: "", warn: () => {} }),
      {
        config: makeConfig(parseFlags([`--data-dir=${dataDir}`, ...flags], {})),
        logger: new Logger({ level: "fatal" }),
        onRevision: () => {},
        flush: () => {},
        onDamage: {
          halted: () => (this.hasFailed = true),
          damaged: (damage) => (this.#end = { damage }),
        },
        onFatal: (fatal) => {
          this.hasFailed = true;
          this.#end = { fatal };
        },
      },
      { ...machine(), io, time, segmentBytes: 64 * 1024, pageGrowthBytes: 64 * 1024 },
    );
    booted.member.start();
    await booted.member.publish({ name: NAME, clientUrls: [] });
    await booted.member.committed();
    return booted;
  }

  async serves(...flags: string[]): Promise<void> {
    await (await this.start(...flags)).member.stop();
    assert.equal(existsSync(this.path(RECORD)), false);
  }

  async refusal(...flags: string[]): Promise<Damage> {
    const error = await this.serves(...flags).catch((thrown: unknown) => thrown);
    assert.ok(error instanceof DamagedError, String(error));
    return error.damage;
  }

  async ended(): Promise<{ readonly damage?: Damage; readonly fatal?: unknown }> {
    await until(() => this.#end);
    return this.#end!;
  }

  /** Changes a file, and returns its former content. */
  edit(file: string, change: (bytes: Buffer) => void): Buffer {
    const bytes = readFileSync(this.path(file));
    const former = Buffer.from(bytes);
    change(bytes);
    writeFileSync(this.path(file), bytes);
    return former;
  }
}

function flipName(bytes: Buffer): void {
  for (let at = bytes.indexOf(NAME); at >= 0; at = bytes.indexOf(NAME, at + 1)) bytes[at]! ^= 2;
}

test("damage halts the member in the same turn, and each restart finds it", async () => {
  const fixture = new Fixture();
  const { member, fail } = await fixture.start();
  member.db.bucket("meta").put(Buffer.from("uncommitted"), Buffer.from("1"));
  void member.committed();
  fail(OUTVOTED);
  assert.equal(member.isStopped, true);
  const { damage } = await fixture.ended();
  await member.stop();
  assert.equal(readFileSync(fixture.path(DATABASE)).includes("uncommitted"), false);
  assert.deepEqual(damage?.ids, member.ids);
  assert.deepEqual([await fixture.refusal(), await fixture.refusal()], [damage, damage]);
});

/** A member, and a read of a page that only its file has. */
async function withColdRead(fixture: Fixture): Promise<Booted & { readonly read: () => void }> {
  const key = Buffer.from("key");
  const first = (await fixture.start()).member;
  first.db.bucket("cold").put(key, Buffer.alloc(1_000_000));
  await first.stop();
  const booted = await fixture.start();
  return { ...booted, read: () => void booted.member.db.bucket("cold").get(key) };
}

test("a read of a file that the member has closed is not damage", async () => {
  const fixture = new Fixture();
  const { member, fail, read } = await withColdRead(fixture);
  const error = await member
    .stop()
    .then(read)
    .catch((thrown: unknown) => thrown);
  assert.ok(error instanceof DiskError);
  fail(error);
  assert.deepEqual(await fixture.ended(), { fatal: error });
  await fixture.serves();
});

test("work that outlasts a clean stop does not turn it into a failure", async () => {
  const fixture = new Fixture();
  const { member, read } = await withColdRead(fixture);
  const work = member.stop().then(read);
  member.spawn(work);
  await assert.rejects(work, DiskError);
  assert.equal(fixture.hasFailed, false);
  await fixture.serves();
});

test("a bug, a full disk, a missing permission and a passing error are not damage", async () => {
  for (const code of ["bug", "ENOSPC", "EACCES", "ENOENT", "EIO"]) {
    const fixture = new Fixture();
    const { member, fail } = await fixture.start();
    const path = fixture.path(DATABASE);
    const cause = systemError(code, "read", path);
    const error = code === "bug" ? new TypeError() : new DiskError({ path, doing: "read", cause });
    fail(error);
    assert.deepEqual(await fixture.ended(), { fatal: error });
    assert.equal(existsSync(fixture.path(RECORD)), false);
    await member.stop();
  }
});

test("a block that stays unreadable is damage, also if the drive tries for half a minute", async () => {
  const fixture = new Fixture();
  const { fail } = await fixture.start();
  const path = fixture.path(SEGMENT);
  const cause = systemError("EIO", "read", path);
  // Each time limit below half a minute ends before the read does, and no other ends at all.
  fixture.time.sleep = (ms) => (ms < 30_000 ? fixture.time.nextTurn() : new Promise(() => {}));
  fixture.io.read = () => Promise.reject(cause);
  fail(new DiskError({ path, offset: 512, doing: "read", cause }));
  assert.partialDeepStrictEqual((await fixture.ended()).damage, { part: "log", path });
});

test("a disk that is read-only or hangs does not keep the damage from being reported", async () => {
  const readOnly = (path: string) => Promise.reject(systemError("EROFS", "open", path));
  for (const open of [readOnly, () => new Promise<number>(() => {})]) {
    const fixture = new Fixture();
    const { fail } = await fixture.start();
    fixture.io.open = open;
    fixture.time.sleep = () => fixture.time.nextTurn();
    fail(OUTVOTED);
    const { damage } = await fixture.ended();
    assert.deepEqual([damage?.reason, damage?.recordCode], [OUTVOTED.message, undefined]);
  }
});

test("a file or directory that is moved away or replaced under a member is damage", async () => {
  const lose = async (part: string, file: string, isReplaced: boolean): Promise<void> => {
    const fixture = new Fixture();
    await fixture.start();
    const path = fixture.path(file);
    renameSync(path, `${path}.moved`);
    if (isReplaced) cpSync(`${path}.moved`, path, { recursive: true });
    assert.partialDeepStrictEqual((await fixture.ended()).damage, { part, path });
    assert.equal(existsSync(fixture.path(RECORD)), part !== "directory");
  };
  const files = Object.entries({ database: DATABASE, log: SEGMENT, directory: "" });
  await Promise.all(files.flatMap((each) => [lose(...each, false), lose(...each, true)]));
});

test("a record that is empty, garbled or of a later version counts, until the data is gone", async () => {
  const fixture = new Fixture();
  await fixture.serves();
  for (const text of ["", "\0\xff", "null", '{"version":2,"part":"database"}']) {
    writeFileSync(fixture.path(RECORD), text);
    assert.match((await fixture.refusal()).reason, /damage was found earlier/);
  }
  for (const file of [DATABASE, SEGMENT]) rmSync(fixture.path(file));
  await fixture.serves();
});

test("an intact copy of the page file lifts its record, and a lost checksum does not", async () => {
  const fixture = new Fixture();
  await fixture.serves();
  const intact = fixture.edit(DATABASE, flipName);
  const damage = await fixture.refusal();
  // etcd's commits leave zeros after the 80 bytes of each meta page.
  fixture.edit(DATABASE, (bytes) => bytes.fill(0, 80, 4096).fill(0, 4096 + 80, 8192));
  assert.deepEqual(await fixture.refusal(), damage);
  writeFileSync(fixture.path(DATABASE), intact);
  await fixture.serves();
});

test("--accept-damage starts on the damage that it names, and on no later one", async () => {
  const fixture = new Fixture();
  await fixture.serves();
  fixture.edit(DATABASE, flipName);
  const flag = `--accept-damage=${(await fixture.refusal()).recordCode}`;
  await fixture.refusal("--accept-damage=true");
  await fixture.serves(flag);
  await fixture.serves();
  fixture.edit(DATABASE, flipName);
  assert.deepEqual(await fixture.refusal(flag), await fixture.refusal(flag));
});

test("to accept other damage does not accept a wrong checksum of the page file", async () => {
  const fixture = new Fixture();
  (await fixture.start()).fail(new DamageError("log", "it is an older copy"));
  const { damage } = await fixture.ended();
  fixture.edit(DATABASE, flipName);
  const next = await fixture.refusal(`--accept-damage=${damage?.recordCode}`);
  assert.equal(next.part, "database");
  await fixture.serves(`--accept-damage=${next.recordCode}`);
});

test("a damaged log gives the member's ids for as long as its head is readable", async () => {
  const fixture = new Fixture();
  const { member } = await fixture.start();
  await member.stop();
  fixture.edit(SEGMENT, flipName);
  assert.deepEqual((await fixture.refusal()).ids, member.ids);
  fixture.edit(SEGMENT, (bytes) => bytes.fill(0, 0, 32));
  assert.equal((await fixture.refusal()).ids, undefined);
});
