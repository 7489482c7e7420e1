/** A deployed folder, as the readers of settings see it: a script, and files of one line. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { z } from "zod";
import { watchConfig } from "../../src/client/sdk/index.ts";
import { ctlProgram } from "../lib/binaries.ts";
import { PATIENT, startFixture } from "../lib/clients/fixture.ts";
import { freshFile } from "../lib/daemon.ts";
import { run } from "../lib/processes.ts";

const RECORD = "shop/start/.quord-executable-1/";
/** Its file is gone, and its kind is one that a later version might write. */
const ORPHAN = "shop/bin/old/.quord-owner-2/";

async function withShop(t: TestContext, values: object = { start: "serve", stage: "prod" }) {
  const { fixture } = await startFixture(t, undefined, { timeoutMs: 60_000 });
  const { client } = fixture;
  for (const [name, value] of Object.entries(values)) await client.put(`shop/${name}`, value);
  for (const key of [RECORD, ORPHAN]) await client.put(key, "");
  const ctl = async (line: string, ...more: string[]) => {
    const { status, out, err } = await fixture.ctl(line, ...more);
    assert.equal(status, 0, err);
    return out;
  };
  const printenv = async (flags: string, name = "") => {
    const line = `--endpoints=${fixture.endpoint} run --env=shop/ ${flags} -- printenv ${name}`;
    const ran = await run(ctlProgram("quord"), [...PATIENT, ...line.split(" ").filter(Boolean)]);
    assert.equal(ran.code, 0, String(ran.stderr));
    return String(ran.stdout);
  };
  const http = async (path: string) => (await fetch(new URL(path, fixture.endpoint))).text();
  const isExecutable = async () => (await client.get(RECORD)) !== undefined;
  return { fixture, client, ctl, printenv, http, isExecutable };
}

test("no command takes a record for a setting", async (t) => {
  const { ctl, printenv, http } = await withShop(t);
  assert.deepEqual(JSON.parse(await ctl("export shop/")), { stage: "prod", start: "serve" });
  assert.equal(await ctl("export shop/ --format=yaml"), "stage: prod\nstart: serve\n");
  assert.doesNotMatch(await ctl("export shop/ --format=env"), /\.quord-/);
  assert.equal(await ctl("export shop/ --format=properties"), "stage=prod\nstart=serve\n");
  assert.equal(await http("/v1/keys/shop/.properties"), "stage=prod\nstart=serve\n");
  assert.equal(await ctl("tree shop/"), "shop/\n├── stage = prod\n└── start = serve\n");
  for (const flags of ["", "--keep-case", "--restart", "--for=spring", "--for=quarkus"])
    assert.doesNotMatch(await printenv(flags), /quord.(executable|owner)/i, flags);
});

test("a list of directories has no record, and a plain list has all keys", async (t) => {
  const { http } = await withShop(t);
  const folder = JSON.parse(await http("/v1/keys?prefix=shop/&delimiter=/"));
  assert.deepEqual([folder.keys.length, folder.directories], [2, []]);
  assert.equal(JSON.parse(await http("/v1/keys?prefix=shop/")).keys.length, 4);
});

test("watchConfig sees neither a record nor the end of one line", async (t) => {
  const { client } = await withShop(t, { start: "a\nb\n", stage: "prod\r\n" });
  await using config = await watchConfig(client, "shop/", z.unknown());
  assert.deepEqual(config.value, { start: "a\nb\n", stage: "prod" });
});

test("a schema takes a record, but no value in a record's key", async (t) => {
  const { fixture, client, ctl } = await withShop(t);
  const properties = { start: { type: "string" }, stage: { enum: ["prod"] } };
  const policy = {
    prefix: "shop/",
    parse: true,
    schema: { properties, additionalProperties: false },
  };
  const set = await fixture.ctl("policy set shop", freshFile("p.json", JSON.stringify(policy)));
  assert.deepEqual([set.status, set.err], [0, ""]);
  await ctl(`put ${RECORD}`, "");
  await client.put("shop//.quord-progress-1/", "17");
  await assert.rejects(client.put("shop//.quord-progress-1/", "smuggled"), /is unknown/);
  await assert.rejects(client.put(RECORD, "smuggled"), /must be a value/);
  await assert.rejects(client.put(ORPHAN, "smuggled"), /"bin" is unknown/);
});

test("two folders differ in a bit only where both have the file", async (t) => {
  const { fixture, client } = await withShop(t);
  await client.put("test/stage", "prod");
  assert.equal((await fixture.ctl("diff shop/ test/ --keys-only")).out, "start  (only in shop/)\n");
  await client.put("test/start", "serve");
  assert.equal((await fixture.ctl("diff shop/ test/")).out, "start  (executable only in shop/)\n");
  await client.put("test/start/.quord-executable-1/", "");
  assert.match((await fixture.ctl("diff shop/ test/")).err, /0 only in test\/, 2 equal/);
});

for (const flags of ["--prune", "--prune --in-parts"]) {
  test(`import ${flags} keeps the bit of a file that stays, and a dump carries it`, async (t) => {
    const { client, ctl, isExecutable } = await withShop(t);
    const dumped = async () => freshFile("dump.json", await ctl("get shop/ --prefix -w json"));
    const restore = (dump: string) =>
      ctl(`import --prefix=shop/ --strip-prefix=shop/ ${flags}`, dump);
    const withBit = await dumped();
    await ctl(`import --prefix=shop/ ${flags}`, freshFile("a.yaml", "start: other"));
    assert.deepEqual([await isExecutable(), await client.get(ORPHAN)], [true, undefined]);
    await ctl(`import --prefix=shop/ ${flags}`, freshFile("a.yaml", "stage: test"));
    assert.equal(await isExecutable(), false);
    await client.put("shop/start", "plain");
    const withoutBit = await dumped();
    await restore(withBit);
    assert.equal(await isExecutable(), true);
    await restore(withoutBit);
    assert.equal(await isExecutable(), false);
  });
}

for (const flags of ["--yes", "--yes --in-parts"]) {
  test(`rollback ${flags} of one key takes its bit along, in one revision`, async (t) => {
    const { fixture, client, ctl, isExecutable } = await withShop(t);
    const to = await fixture.revision();
    await client.delete({ prefix: "shop/start" });
    const { revision } = await client.put("shop/start.bak", "stays");
    await ctl(`rollback shop/start --to=${to} ${flags}`);
    assert.deepEqual([await isExecutable(), await fixture.revision()], [true, revision + 1]);
    await ctl(`rollback shop/start --to=${revision} ${flags}`);
    const left = await client.range({ prefix: "shop/start" }).toArray();
    assert.deepEqual(
      left.map(({ key }) => key),
      ["shop/start.bak"],
    );
  });
}

test("a user who may use only one key can roll it back", async (t) => {
  const { fixture, client, ctl } = await withShop(t);
  const to = await fixture.revision();
  await client.put("shop/stage", "test");
  for (const line of [
    "user add root:pw",
    "user grant-role root root",
    "user add ann:pw",
    "role add stage",
    "role grant-permission stage readwrite shop/stage",
    "user grant-role ann stage",
    "auth enable",
  ])
    await ctl(line);
  const ann = fixture.as("ann");
  assert.equal((await ann.client.rollback("shop/stage", { to })).changed, 1);
});

test("a variable of one line has no line end, and an import of .env restores it", async (t) => {
  const values = { start: "a\nb\n", stage: "prod\n", user: "ann\r\n" };
  const { ctl, printenv } = await withShop(t, values);
  assert.equal(await printenv("", "STAGE USER START"), "prod\nann\na\nb\n\n");
  assert.equal(await printenv("--for=quarkus", "STAGE"), "prod\n");
  assert.match(await printenv("--for=spring", "SPRING_APPLICATION_JSON"), /"stage":"prod"/);
  const file = await ctl("export shop/ --format=env");
  assert.match(file, /^STAGE=prod$/m);
  await ctl("import --prefix=copy/", freshFile("a.env", file));
  assert.deepEqual(JSON.parse(await ctl("export copy/")), values);
});
