/** A team's console under costly requests: it keeps within the Helm chart's memory, and serves. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import http from "node:http";
import { once } from "node:events";
import { after, before, test, type TestContext } from "node:test";
import { promisify } from "node:util";
import { type Client, connect } from "../../../src/client/sdk/index.ts";
import { ctlProgram } from "../../lib/binaries.ts";
import { freePort, type Member, startMember } from "../../lib/processes.ts";
import { eventually } from "../../lib/until.ts";
import { Caller } from "./caller.ts";
import { ConsoleProcess } from "./process.ts";

const MIB = 1024 * 1024;
const PREVIEW = "POST /api/import/preview?prefix=shop/&name=";
const LARGE_KEYS = 12;
const MANY_KEYS = { count: 190_000, perTxn: 10_000 };

let member: Member;

before(async () => {
  member = await startMember("quord", { flags: ["--bcrypt-cost=4", "--max-txn-ops=10000"] });
  const client: Client = connect({ endpoints: [member.endpoint], timeoutMs: 60_000 });
  for (let at = 0; at < 40; at++) await eventually(() => client.put(`mixed/a${at}`, "1"));
  for (let at = 0; at < LARGE_KEYS; at++) await client.put(`mixed/z${at}`, "x".repeat(MIB));
  await client.close();
  await putManyKeys();
  for (const command of [
    ...["root", "ann", "guest"].map((name) => `user add ${name}:secret`),
    "user grant-role root root",
    "role add part",
    "role grant-permission part readwrite --prefix shop/db/",
    "user grant-role ann part",
    "auth enable",
  ])
    await promisify(execFile)(ctlProgram("quord"), [
      `--endpoints=${member.endpoint}`,
      "--command-timeout=1m",
      "--dial-timeout=1m",
      ...command.split(" "),
    ]);
});

after(() => member.stop());

async function putManyKeys(): Promise<void> {
  const base64 = (text: string): string => Buffer.from(text).toString("base64");
  const gateway = new Caller(`http://${member.endpoint}`);
  for (let first = 0; first < MANY_KEYS.count; first += MANY_KEYS.perTxn) {
    const success = Array.from({ length: MANY_KEYS.perTxn }, (_, at) => ({
      requestPut: { key: base64(`many/K${first + at}`), value: base64("v".repeat(100)) },
    }));
    assert.equal(
      await gateway.status("POST /v3/kv/txn", { body: JSON.stringify({ success }) }),
      200,
    );
  }
}

/** The environment of a console whose jobs may take this long. */
const withJobTime = (ms: number) => ({
  QUORD_NODE_OPTIONS: `--import=${import.meta.resolve("./job-time.cjs")}`,
  JOB_TIME_MS: String(ms),
});
/** For a test of memory that reads all of `MANY_KEYS`, which can take 30 s on a busy machine. */
const UNHURRIED = withJobTime(10 * 60_000);

/** A new console, whose peak of memory is checked at the end of the test. */
async function opened(t: TestContext, env = {}) {
  const listen = `127.0.0.1:${await freePort()}`;
  const flags = [`--listen=${listen}`, "--external-url=https://ops.example/"];
  const running = await ConsoleProcess.start([`--endpoints=${member.endpoint}`, ...flags], env);
  t.after(async () => {
    const status = readFileSync(`/proc/${running.pid}/status`, "utf8");
    await running.stop();
    const mibOf = (name: string) =>
      Number(new RegExp(`${name}:\\s+(\\d+)`).exec(status)![1]) / 1024;
    // Pages of files do not count, since the kernel can drop them.
    const peak = mibOf("VmHWM") - mibOf("RssFile");
    assert.ok(peak < 256, `${peak} MiB`);
    assert.equal(running.log, "");
  });
  const as = (name: string) => new Caller(`http://${listen}`).as({ name, password: "secret" });
  return { root: await as("root"), ann: await as("ann"), guest: await as("guest") };
}

const lines = (count: number, line: (at: number) => string): string =>
  Array.from({ length: count }, (_, at) => `${line(at)}\n`).join("");

test("a user who may read no key of the folder is refused before the file is parsed", async (t) => {
  const { guest, ann } = await opened(t);
  const broken = { body: "a: [" };
  assert.equal(await guest.status(`${PREVIEW}a.yaml`, broken), 403);
  assert.equal(await guest.status("POST /api/import?prefix=shop/&seen=1", broken), 403);
  assert.equal(await ann.status(`${PREVIEW}a.yaml`, broken), 400);
  const { seen } = JSON.parse((await ann.ask(`${PREVIEW}a.yaml`, { body: "db: {a: 1}" })).text);
  const write = `POST /api/import?prefix=shop/&name=a.yaml&seen=${seen}`;
  assert.equal(await ann.status(write, { body: "db: {a: 1}" }), 200);
  assert.equal((await ann.ask("GET /v1/keys/shop/db/a")).text, "1");
});

const COSTLY_FILES: Readonly<Record<string, () => string>> = {
  "dense.yaml": () => lines(300_000, (at) => `route${at}: [a, b, {c: ${at}}]`),
  "deep.yaml": () => "[".repeat(10 * MIB),
  "keys.toml": () => lines(900_000, (at) => `k${at}=1`),
  "lines.ini": () => "\n".repeat(10 * MIB),
};

for (const [name, bodyOf] of Object.entries(COSTLY_FILES)) {
  test(`the costly file ${name} is left to the page`, async (t) => {
    const { root, guest } = await opened(t);
    const preview = root.ask(PREVIEW + name, { body: bodyOf() });
    assert.equal(await guest.status("GET /api/readable"), 200);
    const { status, text } = await preview;
    assert.deepEqual([status, JSON.parse(text).tooCostly.options.name], [413, name]);
  });
}

test("aliases cannot make a value that no import could write", async (t) => {
  const { root } = await opened(t);
  const body = `a: &a ${"1".repeat(5 * MIB)}\nb: [${"*a,".repeat(60)}]`;
  assert.match((await root.ask(`${PREVIEW}a.yaml`, { body })).text, /over 43000000 characters/);
});

test("a file of 10 MiB that is cheap to parse needs no page", async (t) => {
  const { root } = await opened(t);
  const body = `${lines(100_000, () => "#".repeat(100))}a: 1`;
  assert.equal(JSON.parse((await root.ask(`${PREVIEW}a.yaml`, { body })).text).counts.added, 1);
});

test("long bodies of JSON are refused unparsed, also many at once", async (t) => {
  const { guest, ann } = await opened(t);
  const body = Buffer.from(`{"edits":[${"{},".repeat(3 * MIB)}{}]}`);
  const post = (at: number) => (at % 2 ? guest : ann).status("POST /api/edits", { body });
  const statuses = await Promise.all(Array.from({ length: 30 }, (_, at) => post(at)));
  assert.deepEqual(new Set(statuses), new Set([413]));
});

test("large values after small ones are read in pages, and none is lost", async (t) => {
  const { root } = await opened(t);
  const json = async (path: string) => JSON.parse((await root.ask(`GET ${path}`)).text);
  const total = 40 + LARGE_KEYS;
  let listed = 0;
  for (let next = "/v1/keys?prefix=mixed/"; next !== undefined;) {
    const page = await json(next);
    listed += page.keys.length;
    ({ next } = page);
  }
  assert.equal(listed, total);
  assert.equal((await json("/api/cluster/space?prefix=mixed/")).folders[0].keys, total);
  const { counts, differences } = await json("/api/compare?from=mixed/&to=none/&offset=100");
  assert.deepEqual([counts.added, differences.offset, differences.items.length], [total, 0, total]);
});

test("watches keep no place, and stalled uploads lose theirs to other users", async (t) => {
  const { root, ann, guest } = await opened(t);
  for (let count = 0; count < 10; count++) await root.follow("GET /v1/watch?key=quiet");
  const stalled = [ann, guest].flatMap(({ origin, token }) =>
    Array.from({ length: 3 }, () => {
      const headers = { "quord-session": token, "content-length": 100, expect: "100-continue" };
      const request = http.request(`${origin}/v1/keys/a`, { method: "PUT", agent: false, headers });
      t.after(() => request.destroy());
      return once(
        request.on("error", () => {}),
        "continue",
      );
    }),
  );
  await Promise.all(stalled);
  assert.equal(await root.status("GET /v1/keys/mixed/a0"), 200);
});

test("a job that is out of time is ended, and the answer names the way out", async (t) => {
  const { root } = await opened(t, withJobTime(0));
  const { status, text } = await root.ask(`${PREVIEW}a.env`, { body: "A=1" });
  assert.equal(status, 413);
  assert.match(JSON.parse(text).detail, /more time than the console has .*: use quordctl/);
  assert.equal(await root.status("GET /v1/keys/mixed/a0"), 200);
});

test("a short file is imported into a folder with many keys between its own", async (t) => {
  const { root } = await opened(t, UNHURRIED);
  const [query, body] = ["prefix=many/&name=a.env", "A=1\nZ=1"];
  const preview = await root.ask(`POST /api/import/preview?${query}`, { body });
  assert.equal(preview.status, 200, preview.text);
  const { seen } = JSON.parse(preview.text);
  assert.equal(await root.status(`POST /api/import?${query}&seen=${seen}`, { body }), 200);
  assert.equal((await root.ask("GET /v1/keys/many/Z")).text, "1");
});

test("a team's console without a memory limit compares a large file that the page has parsed", async (t) => {
  const listen = `127.0.0.1:${await freePort()}`;
  const flags = [`--listen=${listen}`, "--external-url=https://ops.example/"];
  const running = await ConsoleProcess.start(
    [`--endpoints=${member.endpoint}`, ...flags],
    UNHURRIED,
  );
  t.after(() => running.stop());
  const root = await new Caller(`http://${listen}`).as({ name: "root", password: "secret" });
  const names = Array.from({ length: 150_000 }, (_, at) => `K${at}`).toSorted();
  const body = names
    .map((name) => `${String.fromCharCode(name.length)}\0\0\0\x01\0\0\0${name}1`)
    .join("");
  const path = "POST /api/import/preview?prefix=many/&format=entries";
  const preview = await root.ask(path, { body });
  assert.equal(preview.status, 200, preview.text);
  assert.equal(JSON.parse(preview.text).counts.changed, names.length);
});

test("a local console is not held to the memory of the Helm chart", async (t) => {
  const flags = [`--endpoints=${member.endpoint}`, "--listen=127.0.0.1:0", "--user=root:secret"];
  const running = await ConsoleProcess.start(flags, UNHURRIED);
  t.after(() => running.stop());
  const operator = await Caller.of(await running.link());
  const body = lines(100_000, (at) => `K${at}=${at}`);
  const preview = await operator.ask("POST /api/import/preview?prefix=many/&name=a.env", { body });
  assert.equal(preview.status, 200, preview.text);
  assert.equal(JSON.parse(preview.text).counts.changed, 100_000);
});
