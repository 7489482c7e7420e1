/** History and rollback from a backup, against real members. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { after, before, describe, test } from "node:test";
import { type Client, connect } from "../../../client/sdk/index.ts";
import { main } from "../main.ts";
import { runCtl } from "../testkit.ts";
import { runUtl } from "../../quordutl/testkit.ts";
import { type Kind, peer, serverProgram } from "../../../../test/lib/binaries.ts";
import { freshFile } from "../../../../test/lib/daemon.ts";
import { freshDir, type Member, run, startMember } from "../../../../test/lib/processes.ts";
import { until } from "../../../../test/lib/until.ts";

let member: Member;
let client: Client;
let access: string[];
let folder: string;

async function start(kind: Kind): Promise<void> {
  const flags = ["--bcrypt-cost=4", "--max-txn-ops=12", "--max-request-bytes=100000"];
  member = await startMember(kind, { flags });
  access = [`--endpoints=${member.endpoint}`, "--command-timeout=1m", "--dial-timeout=1m"];
  client = connect({ endpoints: [member.endpoint], timeoutMs: 60_000 });
  folder = freshDir();
}

async function stop(): Promise<void> {
  await client.close();
  await member.stop();
}

const ctl = (line: string) => runCtl([...access, ...line.split(" ")]);

/** The status and both outputs. */
async function said(line: string): Promise<string> {
  const { status, out, err } = await ctl(line);
  return `${status} ${out}${err}`;
}

/** Brings the backup up to date, and compacts the cluster. Resolves with the revision before. */
async function backUp(...flags: string[]): Promise<number> {
  const { revision } = await client.put("tick", "");
  const words = ["backup", "--once", `--to=${folder}`, access[0]!, access[2]!, ...flags];
  await run(serverProgram("quord"), [...words, "--snapshot-interval=1ms"]);
  await client.compact((await client.put("tick", "")).revision);
  return revision;
}

async function contents(prefix: string): Promise<string[]> {
  const entries = await client.range({ prefix }).toArray();
  return entries.map(({ key, text }) => `${key.slice(prefix.length)}=${text}`);
}

async function fill(prefix: string, count: number, value: string): Promise<void> {
  const keys = Array.from({ length: count }, (_, i) => prefix + String(i).padStart(3, "0"));
  await Promise.all(keys.map((key) => client.put(key, value)));
}

const back = (prefix: string, to: number) =>
  `rollback ${prefix} --prefix --to=${to} --from-backup=${folder}`;

/** Runs a line at a terminal, and answers its question with yes after `meanwhile`. */
async function answered(line: string, meanwhile: () => Promise<unknown>): Promise<string> {
  let shown = "";
  const output = { write: (chunk: string | Uint8Array) => (shown += Buffer.from(chunk)) };
  const stdin = Object.assign(new PassThrough(), { isTTY: true });
  const ending = main(
    [...access, ...line.split(" ")],
    {},
    { stdin, stdout: output, stderr: output },
  );
  await until(() => shown.includes("[y/N]"));
  await meanwhile();
  stdin.end("y\n");
  return `${await ending} ${shown}`;
}

async function checkAtomic(): Promise<void> {
  for (const key of ["changed", "gone", "same"]) await client.put(`shop/${key}`, "good");
  const to = await backUp();
  for (const key of ["shop/changed", "shop/new", "shop0"]) await client.put(key, "bad");
  const { revision } = await client.delete("shop/gone");
  for (const line of [`rollback shop/gone --to=${to} --yes`, `get k --at=${to}`]) {
    assert.match(
      await said(line),
      /^1 .*compacted; the oldest revision that is left is \d+; a backup may have it: .*--from-backup"\n$/,
    );
  }
  const diff =
    `changed shop/changed  (revision ${to - 3})\n  - bad\n  + good\n` +
    `added   shop/gone  (revision ${to - 2})\n  + good\ndeleted shop/new\n  - bad\n`;
  assert.equal(String((await ctl(`${back("shop/", to)} --dry-run --keys-only=false`)).out), diff);
  const done = await said(`${back("shop/", to)} --yes --in-parts`);
  assert.ok(done.includes(`\nRevision ${revision + 1}: 1 added, 1 changed, 1 deleted\n`), done);
  assert.deepEqual(await contents("shop"), ["/changed=good", "/gone=good", "/same=good", "0=bad"]);
  assert.match(await said(`${back("shop/", to)} --yes`), /Nothing to do/);
  assert.match(await said(`${back("shop", to).replace(" --prefix", "")} --yes`), /shop\/ --prefix/);

  await client.put("shop/changed", "bad");
  for (const change of [() => client.put("shop/new", ""), () => client.delete("shop/same")]) {
    assert.match(await answered(back("shop/", to), change), /^1 .*changed meanwhile; run/s);
    assert.equal((await client.get("shop/changed"))!.text, "bad");
  }
  const busy = () => client.put("shop/new", "theirs");
  assert.match(await answered(`${back("shop/", to)} --in-parts`, busy), /kept {4}shop\/new /);
  assert.equal((await client.get("shop/changed"))!.text, "good");
}

async function checkParts(): Promise<void> {
  await fill("many/", 250, "x".repeat(500));
  const lease = await client.lease({ ttl: 600 });
  await client.put("many/leased", "v", { lease });
  const good = await contents("many/");
  const to = await backUp();
  await client.delete({ prefix: "many/" });
  await fill("many/1", 3, "stray");
  const line = `${back("many/", to)} --keys-only`;
  assert.match(await said(`${line} --yes`), /^1 .*nothing was rolled back: .*add --in-parts/s);
  assert.equal(await client.count({ prefix: "many/" }), 3);

  const shown = await answered(`${line} --in-parts`, async () => {
    for (const key of ["many/007", "many/1001"]) await client.put(key, "theirs");
  });
  assert.match(shown, /^1 .*skipped many\/leased .*kept {4}many\/007 .*\nkept {4}many\/1001 /s);
  assert.match(shown, /: 249 added, 0 changed, 2 deleted, 1 skipped, 2 kept\n/);
  assert.equal((await client.get("many/007"))!.text, "theirs");
  assert.match(
    await said(`${line} --in-parts --yes`),
    /^0 .*0 added, 1 changed, 1 deleted, 1 skip/s,
  );
  assert.deepEqual(await contents("many/"), good.slice(0, -1));
}

async function checkLeased(): Promise<void> {
  const [ended, live, later] = await Promise.all([1, 2, 3].map(() => client.lease({ ttl: 600 })));
  await client.put("ttl/ended", "old", { lease: ended! });
  await client.put("ttl/live", "old", { lease: live! });
  await client.put("ttl/renewed", "old", { lease: ended! });
  const inBackup = await backUp();
  const { revision: inHistory } = await client.put("tick", "");
  await ended!.revoke();
  await client.delete("ttl/live");
  await client.put("ttl/renewed", "new", { lease: later! });
  await client.put("ttl/stray", "new", { lease: later! });
  const state = async () =>
    (await client.range({ prefix: "ttl/" }).toArray()).map(({ text, lease }) => [text, lease]);
  const mistaken = await state();
  const fromHistory = `rollback ttl/ --prefix --to=${inHistory}`;
  const lines = [fromHistory, `${fromHistory} --in-parts`, back("ttl/", inBackup)];
  for (const line of lines) {
    assert.match(await said(`${line} --yes`), /^0 .*see --skip-leased=false.* 4 skipped/s);
    const done = await said(`${line} --yes --skip-leased=false`);
    assert.deepEqual(
      await state(),
      [undefined, live!.id, later!.id].map((id) => ["old", id]),
      done,
    );
    assert.match(
      await said(`${line} --yes --skip-leased=false`),
      /^0 Nothing to do|^0 .*\nNothing/s,
    );
    await ctl(`${/To undo it: quordctl .*(rollback .*)/.exec(done)![1]} --yes`);
    assert.deepEqual(await state(), mistaken);
  }
  const get = ["backup", "get", folder, "ttl/", "--prefix", `--at=${inBackup}`];
  assert.match((await runUtl(get)).err, /which need --skip-leased=false: 3\n/);
  const { out } = await runUtl([...get, "--skip-leased=false"]);
  assert.equal(out, "ended: old\nlive: old\nrenewed: old\n");
}

async function checkExecutable(): Promise<void> {
  const script = ["run.sh=serve", "run.sh/.quord-executable-1/="];
  await client.put("bin/run.sh", "serve");
  await client.put("bin/run.sh/.quord-executable-1/", "");
  const to = await backUp();
  const { out } = await runUtl(["backup", "get", folder, "bin/", "--prefix", `--at=${to}`]);
  for (const line of [
    `${back("bin/", to)} --yes`,
    `rollback bin/run.sh --to=${to} --from-backup=${folder} --yes`,
    `import ${freshFile("bin.yaml", out)} --prefix=bin/`,
  ]) {
    await client.delete({ prefix: "bin/" });
    assert.match(await said(line), /^0 /);
    assert.deepEqual(await contents("bin/"), script, line);
  }
}

/** The server refuses the last value, so the first run ends as if it were killed there. */
async function checkResumption(): Promise<void> {
  await fill("wide/", 30, "x".repeat(5000));
  await client.put("wide/last", "x".repeat(50_000));
  const good = await contents("wide/");
  const to = await backUp();
  const deleted = await client.delete({ prefix: "wide/" });
  const line = `${back("wide/", to)} --keys-only --in-parts --yes`;
  const stopped = await said(`${line} --max-request-bytes=40000`);
  assert.ok(stopped.includes(`Writing in parts after revision ${deleted.revision}.`), stopped);
  const [, again] =
    /^1 .*after 30 of 31 keys.*"wide\/last".*raise --max-request-bytes.* again with (.*)\n$/s.exec(
      stopped,
    )!;
  const { revision } = await client.put("tick", "");
  assert.match(await said(`${line} ${again}`), new RegExp(`evision ${revision + 1}: 1 added`));
  assert.deepEqual(await contents("wide/"), good);
}

async function addUsers(): Promise<void> {
  for (const name of ["root", "bob"]) {
    for (const line of ["user add N:N", "role add N", "user grant-role N N"])
      await ctl(line.replaceAll("N", name));
  }
  await ctl("role grant-permission bob read own/ --prefix");
  await ctl("role grant-permission bob write own/ own/149");
  await ctl("auth enable");
}

async function checkRights(): Promise<void> {
  await client.put("solo", "good");
  await fill("own/", 150, "x".repeat(1000));
  const to = await backUp();
  await client.delete({ prefix: "own/" });
  await addUsers();
  const line = `--user=bob:bob ${back("own/", to)} --keys-only --in-parts --yes`;
  assert.match(await said(line), /^1 .*nothing was rolled back: .*permission denied\n$/s);
  assert.equal(await said("--user=bob:bob get own/ --prefix"), "0 ");
  const forbidden = `--user=bob:bob rollback tick --to=2 --from-backup=${folder}/unread --dry-run`;
  assert.match(await said(forbidden), /^1 .*permission denied\n$/);
  await ctl("--user=root:root put own/149 " + "x".repeat(1000));
  assert.match(await said(line), /^0 .*: 149 added/s);
  for (const rest of ["role grant-permission bob readwrite solo", "put solo bad"])
    await ctl(`--user=root:root ${rest}`);
  const single = `--user=bob:bob rollback solo --to=${to} --from-backup=${folder} --yes`;
  assert.match(await said(single), /^0 .*: 0 added, 1 changed/s);
}

for (const kind of ["quord", "etcd"] as const) {
  const skip = kind === "etcd" && peer("etcd") === undefined;
  describe(`a rollback from a backup of ${kind}`, { skip }, () => {
    before(() => start(kind));
    after(stop);
    test("is one transaction if it fits, which only --in-parts lets a change split", checkAtomic);
    test("needs --in-parts above that, which spares keys that change meanwhile", checkParts);
    test(
      "returns keys that had a lease only if told so, as does one from the history",
      checkLeased,
    );
    test("brings back the executable bit, as does a file of backup get", checkExecutable);
    test("goes on where it has stopped", checkResumption);
    test("writes nothing unless the caller may write every key", checkRights);
  });
}

test("a dry run from a backup meets the limits, also with the sum of its parts", async (t) => {
  await start("quord");
  t.after(stop);
  await fill("sum/", 30, "x".repeat(5000));
  const to = await backUp();
  await client.delete({ prefix: "sum/" });
  const line = `${back("sum/", to)} --keys-only --dry-run`;
  for (const format of ["simple", "json"])
    assert.match(await said(`${line} -w${format}`), /^0 .*would be refused: .*add --in-parts/s);
  await client.policies.set("p", { prefix: "sum/", maxKeys: 29 });
  assert.match(await said(`${line} --in-parts`), /^1 .*refused: .*maxKeys.*would add 30;/s);
  await client.policies.set("p", { prefix: "sum/", maxKeys: 30 });
  assert.match(await said(`${line} --in-parts`), /^0 /);
  assert.equal(await client.count({ prefix: "sum/" }), 0);
});

test("an import is undone in parts under maxDelete and a schema, also without a backup", async (t) => {
  await start("quord");
  t.after(stop);
  const policy = { prefix: "shop/", schema: { additionalProperties: { type: "integer" } } };
  await fill("shop/", 2, "8");
  const to = await backUp();
  for (const line of [back("shop/", to), `rollback shop/ --prefix --to=${to + 1}`]) {
    await fill("shop/", 30, "1");
    await client.delete("shop/000");
    await client.policies.set("p", { ...policy, maxDelete: 0 });
    assert.match(await said(`${line} --yes --in-parts`), /^1 .*nothing was rolled .*the limit\n$/s);
    await client.policies.set("p", { ...policy, maxDelete: 3 });
    for (const flag of ["--yes", "--dry-run"])
      assert.match(await said(`${line} ${flag}`), /^1 .*maxDelete.*--in-parts/s);
    const pruning = [...access, "import", "-", "--prefix=shop/", "--prune"];
    assert.match((await runCtl(pruning, { stdin: "a: 1" })).err, /maxDelete.*add --in-parts/);
    const advised = await runCtl([...pruning, "--in-parts", "--dry-run"], { stdin: "a: 1" });
    assert.equal(advised.status, 0, advised.err);
    assert.match(await said(`${line} --in-parts --dry-run`), /^0 /);
    assert.match(await said(`${line} --in-parts --yes`), /^0 .*1 added, 1 changed, 28 deleted/s);
    assert.deepEqual(await contents("shop/"), ["000=8", "001=8"]);
  }
  for (const revision of [0, 1, 1_000_000])
    assert.match(await said(`rollback shop/ --prefix --to=${revision} --in-parts --yes`), /^[^0]/);
});

test("the backup of another cluster needs --cluster-id, unless that cluster was restored from it", async (t) => {
  await start("quord");
  t.after(stop);
  await client.put("shop/db", "staging");
  const line = `rollback shop/ --prefix --to=${await backUp()} --from-backup=${folder} --yes`;
  const at = async ({ endpoint }: Member, words: string): Promise<string> => {
    const { status, out, err } = await runCtl([
      `--endpoints=${endpoint}`,
      ...access.slice(1),
      ...words.split(" "),
    ]);
    return `${status} ${out}${err}`;
  };
  const dir = join(freshDir(), "data");
  const restore = ["backup", "restore", folder, `--data-dir=${dir}`, "--name=restored"];
  const urls = ["--initial-cluster=restored=http://localhost:2380"];
  assert.equal((await runUtl([...restore, ...urls])).status, 0);
  const [other, restored] = [await startMember("quord"), await startMember("quord", { dir })];
  t.after(() => Promise.all([other.stop(), restored.stop()]));
  for (const one of [other, restored]) await at(one, "put shop/db production");

  const refusal = /^1 .*nothing was rolled back: the backup is of .* add (--cluster-id \w+) /;
  assert.match(await at(other, `${line} --dry-run`), refusal);
  const [, flag] = refusal.exec(await at(other, line))!;
  assert.equal(await at(other, "get shop/db --print-value-only"), "0 production\n");
  assert.match(await at(other, `${line} ${flag}`), /^0 .* 1 changed/s);
  assert.match(await at(restored, line), /^0 .* 1 changed/s);
});

test("so does the backup of a cluster with the same id, and another history", async (t) => {
  await start("quord");
  t.after(stop);
  await client.put("shop/db", "staging");
  const line = `${back("shop/", await backUp())} --yes`;
  await member.stop();
  member = await startMember("quord", { ports: member.ports });
  await said("put shop/db production");
  assert.match(await said(line), /^1 .*another history: the cluster has not reached/s);
  await said("put tick 1");
  assert.match(await said(line), /^1 .*another history: "shop\/db" differs/s);
  await said("put tick 2");
  await said("compact 4");
  const [, flag] = /^1 .*"shop\/db" differs.* add (--cluster-id \w+) /s.exec(await said(line))!;
  assert.equal(await said("get shop/db --print-value-only"), "0 production\n");
  assert.match(await said(`${line} ${flag}`), /^0 .* 1 changed/s);
});

test("flags of a backup are refused without one", async () => {
  const refusal = async (flag: string) => (await runCtl(["rollback", "k", "--to=2", flag])).err;
  assert.equal(await refusal("--timeline=a"), "Error: --timeline needs --from-backup\n");
  assert.equal(await refusal("--from-backup="), "Error: --from-backup is empty\n");
});

test("after a compaction, a backup tells the history as the member did before", async (t) => {
  await start("quord");
  t.after(stop);
  await client.put("own/before", "the first snapshot");
  const root = "--user=root:root";
  const store = () =>
    run(serverProgram("quord"), [
      "backup",
      "--once",
      `--to=${folder}`,
      access[0]!,
      access[2]!,
      root,
    ]);
  await addUsers();
  await store();
  const putLeased = async (key: string, ttl: number): Promise<string | undefined> => {
    const id = String((await ctl(`${root} lease grant ${ttl}`)).out).split(" ")[1];
    return (await ctl(`${root} put ${key} v --lease=${id}`)).status === 0 ? id : undefined;
  };
  await ctl(`--user=bob:bob lease revoke ${await putLeased("own/0revoked", 600)}`);
  // On a busy machine the lease may end before the put.
  await until(() => putLeased("own/0expired", 2));
  for (const line of [
    "put own/0a 1",
    'put own/0a {"a":2}',
    "put own/0b \0",
    "del own/0a own/0c --range",
  ])
    await ctl(`--user=bob:bob ${line}`);
  await ctl(`${root} rollback own/0a --to=4 --yes`);
  await until(async () => (await said(`${root} get own/0expired`)) === "0 ");
  await ctl(`${root} put other v`);
  const lines = [
    "own/ --prefix",
    "--keys-only",
    "-wjson",
    "-wjson --keys-only own/0a",
    "own/0a own/0c --hex",
    "own/0b --from-key --by=bob --limit=2",
    "--since=3 --until=6",
    `--until=${new Date().toJSON()}`,
  ];
  const told = await Promise.all(lines.map((line) => ctl(`${root} history ${line}`)));
  assert.match(String(told[0]!.out), /lease expired\n.*lease revoked {2}by bob/s);
  await ctl(`${root} compaction ${JSON.parse(String(told[2]!.out).split("\n")[0]!).revision}`);
  await store();
  assert.match((await ctl(`${root} history own/0b`)).err, /see "quordutl backup history"/);
  for (const line of ["history --until=4", "get k --at=2020-01-01"])
    assert.match(await said(`${root} ${line}`), /^1 .*a backup may have it/);
  for (const [at, line] of lines.entries()) {
    const { out, status } = await runUtl(["backup", "history", folder, ...line.split(" ")]);
    assert.deepEqual([status, out], [0, String(told[at]!.out)], line);
    assert.notEqual(out, "", line);
  }
});
