/** The console's search in values, its rename and its table, against a real member. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { Match, Matches } from "../../../src/apps/console/api/search-types.ts";
import { eventually } from "../../lib/until.ts";
import { startFixture } from "../../lib/clients/fixture.ts";
import { Caller } from "./caller.ts";
import { ConsoleProcess } from "./process.ts";

async function opened(t: TestContext) {
  const { server, fixture } = await startFixture(t, undefined, { timeoutMs: 60_000 });
  // The console limits the memory of its whole process, so it cannot share one with the server.
  const running = await ConsoleProcess.start([`--endpoints=${server.endpoints.join(",")}`]);
  t.after(async () => {
    await running.stop();
    assert.equal(running.log, "");
  });
  return { caller: await Caller.of(await running.link()), client: fixture.client };
}

async function search(caller: Caller, query: string) {
  const found: Match[] = [];
  for (let requests = 1, after = ""; ; requests++) {
    const { text } = await caller.ask(`GET /api/search?in=values&${query}${after}`);
    const { keys, next } = JSON.parse(text) as Matches;
    found.push(...keys);
    if (next === undefined) return { found, requests, names: found.map(({ key }) => key) };
    after = `&after=${next.after.key}`;
  }
}

test("a key that was last written before a compaction opens, with its time", async (t) => {
  const { caller, client } = await opened(t);
  await client.put("old", "kept");
  const { revision } = await client.put("other", "1");
  await client.compact(revision);
  const [change] = await client.history("old").toArray();
  const expect = async (query: string): Promise<void> => {
    const { pair, time } = JSON.parse((await caller.ask(`GET /api/value?${query}`)).text);
    assert.deepEqual([pair?.value, time], ["kept", change!.time!.toISOString()]);
  };
  await expect("key=old");
  await client.put("old", "changed");
  await expect(`key=old&rev=${revision}`);
  await expect(`key=old&rev=${change!.revision}`);
});

test("a search in values ignores the case of ASCII only, and shows whole characters", async (t) => {
  const { caller, client } = await opened(t);
  const { revision } = await client.put("a/url", `${"€".repeat(9)}.DB-1.${"€".repeat(30)}`);
  await client.put("a/db-1", "only the name");
  await client.put("b/outside", "db-1");
  // 0xe3 differs from 0xc3 only in the bit that tells "a" from "A", but must not match it.
  await client.put("a/bytes", Uint8Array.of(0xe3, 0x80));
  const { found, names } = await search(caller, "prefix=a/&q=db-1");
  assert.deepEqual(names, ["a/url"]);
  const excerpt = `${Buffer.from(found[0]!.excerpt!.valueBase64, "base64")}`;
  assert.match(excerpt, /^€+\.DB-1\.€+$/);
  assert.deepEqual((await search(caller, "q=%C3%80")).names, []);
  assert.deepEqual((await search(caller, "q=%E3%80")).names, ["a/bytes"]);
  assert.deepEqual((await search(caller, `q=db-1&rev=${revision}`)).names, ["a/url"]);
});

test("a search in values goes in bounded steps, also if large values follow small ones", async (t) => {
  const { caller, client } = await opened(t);
  await Promise.all(Array.from({ length: 40 }, (_, at) => client.put(`a/${at}`, "small")));
  const large = Array.from({ length: 8 }, (_, at) => `b/${at}`);
  for (const key of large) await eventually(() => client.put(key, `${"x".repeat(1_400_000)}end`));
  const { names, requests } = await search(caller, "q=END");
  assert.deepEqual(names, large);
  assert.ok(requests >= 2, `${requests}`);
});

test("a rename moves value and lease in one revision, and replaces nothing", async (t) => {
  const { caller, client } = await opened(t);
  const lease = await client.lease({ ttl: 600 });
  await client.put("taken", "theirs");
  const { revision: seen } = await client.put("old", Uint8Array.of(0xff, 0), { lease });
  const refusals = {
    [`key=old&to=taken&seen=${seen}`]: /409.*exists already/,
    [`key=old&to=new&seen=${seen - 1}`]: /409.*has changed/,
    [`key=none&to=new&seen=${seen}`]: /404/,
    [`key=old&to=old&seen=${seen}`]: /400/,
    [`key=old&to=&seen=${seen}`]: /400/,
    "key=old&to=new": /400/,
  };
  for (const [query, refusal] of Object.entries(refusals)) {
    assert.match((await caller.ask(`POST /api/rename?${query}`)).text, refusal);
  }
  const { text } = await caller.ask(`POST /api/rename?key=old&to=new&seen=${seen}`);
  assert.deepEqual(JSON.parse(text), { revision: seen + 1 });
  assert.equal(await client.get("old"), undefined);
  assert.deepEqual([...(await client.get("new"))!.bytes], [0xff, 0]);
  await lease.revoke();
  assert.equal(await client.get("new"), undefined);
});

test("the preview of each write names its refusal, and writes nothing", async (t) => {
  const { caller, client } = await opened(t);
  const { revision: seen } = await client.put("held/a", "1");
  const edits = [{ keyBase64: btoa("held/a"), valueBase64: null, seen }];
  const previews = {
    "preview/edits": JSON.stringify({ edits }),
    [`preview/rename?key=held/a&to=moved&seen=${seen}`]: "",
    [`preview/prefix/rename?prefix=held/&to=moved/&seen=${seen}`]: "",
    [`preview/prefix/delete?prefix=held/&seen=${seen}`]: "",
    "import/preview?prefix=held/&prune=true": "b: 1",
  };
  for (const maxDelete of [0, 1]) {
    await client.policies.set("held", { prefix: "held/", maxDelete });
    for (const [path, body] of Object.entries(previews)) {
      const { status, text } = await caller.ask(`POST /api/${path}`, { body });
      const { refusal = "none" } = JSON.parse(text);
      assert.match(`${status} ${refusal}`, maxDelete ? /^200 none$/ : /^200 .*maxDelete/, path);
    }
  }
  assert.equal((await client.put("tick", "")).revision, seen + 3);
});

test("a folder is renamed whole or not at all, also beyond one transaction's 128 steps", async (t) => {
  const { caller, client } = await opened(t);
  const keysOf = async (prefix: string) => (await client.range({ prefix }).toArray()).length;
  const rename = (to: string, seen: number) =>
    caller.status(`POST /api/prefix/rename?prefix=old/&to=${to}&seen=${seen}`);
  await Promise.all(Array.from({ length: 150 }, (_, at) => client.put(`old/${at}`, `${at}`)));
  const { revision: first } = await client.put("taken/other", "");
  const { revision: second } = await client.put("old/late", "");
  assert.equal(await rename("new/", first), 409, "a key has come");
  await client.delete("old/0");
  assert.equal(await rename("new/", second), 409, "a key has gone");
  const seen = second + 1;
  assert.equal(await rename("taken/", seen), 412);
  for (const to of ["", "ol", "old/", "old/in/"]) assert.equal(await rename(to, seen), 400, to);
  assert.deepEqual([await keysOf("old/"), await keysOf("new/")], [150, 0]);
  assert.equal(await rename("new/", seen), 200);
  assert.equal((await caller.ask(`GET /v1/keys/new/149?rev=${seen + 1}`)).text, "149");
  assert.deepEqual([await keysOf("old/"), await keysOf("new/")], [0, 150]);
  const lease = await client.lease({ ttl: 600 });
  const { revision: locked } = await client.put("old/lock", "", { lease });
  assert.equal(await rename("other/", locked), 412, "a key has a lease");
  await lease.revoke();
});

test("a save with a malformed edit names the mistake, and writes none of the edits", async (t) => {
  const { caller, client } = await opened(t);
  const good = { keyBase64: btoa("a"), seen: 0, valueBase64: "" };
  const other = { ...good, keyBase64: btoa("b") };
  const table = [
    [null, 400, "edits[1].keyBase64"],
    [{ ...other, valueBase64: undefined }, 400, "edits[1].valueBase64"],
    [{ ...other, seen: 1.5 }, 400, "edits[1].seen"],
    [{ ...other, lease: "x" }, 400, "edits[1].lease"],
    [good, 400, "duplicate key"],
    [{ ...other, lease: "7b" }, 409, "The lease of a key has ended"],
    [{ ...other, seen: 1 }, 409, '"changed":[{"key":"b"}]'],
  ] as const;
  for (const [bad, status, message] of table) {
    const body = JSON.stringify({ edits: [good, bad] });
    const answer = await caller.ask("POST /api/edits", { body });
    assert.equal(answer.status, status, answer.text);
    assert.ok(answer.text.includes(message), answer.text);
  }
  assert.equal(await client.get("a"), undefined);
});

test("a page of large values has fewer rows, and only the start of each value", async (t) => {
  const { caller, client } = await opened(t);
  for (const name of "abcdef") await client.put(`big/${name}`, name.repeat(1_000_000));
  const { rows, count } = JSON.parse((await caller.ask("GET /api/folder?prefix=big/")).text);
  assert.deepEqual([rows.length, count], [4, 6]);
  assert.deepEqual([rows[0].value, rows[0].size], ["a".repeat(1024), 1_000_000]);
  assert.equal(await caller.status("GET /api/folder?prefix=big/&after=a"), 400);
});

test("the table, the search and an export pass over file records, however many", async (t) => {
  const { caller, client } = await opened(t);
  for (let at = 0; at < 120; at++) await client.put(`s/gone${at}/.quord-executable-1/`, "");
  await client.put("s/run", "x");
  await client.put("s/run/.quord-executable-1/", "");
  const answer = async (path: string) => JSON.parse((await caller.ask(`GET /api/${path}`)).text);
  const { rows, count } = await answer("folder?prefix=s/");
  assert.deepEqual([rows.length, rows[0].key, count], [1, "s/run", 1]);
  assert.equal((await answer("search?prefix=s/&q=run")).keys.length, 1);
  assert.equal((await answer("export?prefix=s/&format=yaml")).text, "run: x\n");
});
