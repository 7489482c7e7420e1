/** The console's routes for all keys of a prefix, against a real member. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import {
  deletePrefix,
  exportPrefix,
  importFile,
  previewImport,
  renamePrefix,
} from "../../../src/apps/console/api/prefix.ts";
import type { ApiRequest } from "../../../src/apps/console/api/request.ts";
import { previewUndo, undo } from "../../../src/apps/console/api/undo/undo.ts";
import { connect, op, type Client as Sdk } from "../../../src/client/sdk/index.ts";
import { Space } from "../../../src/client/sdk/space.ts";
import { Query } from "../../../src/server/http-api/index.ts";
import { type Member, startMember } from "../../lib/processes.ts";
import { eventually } from "../../lib/until.ts";

let member: Member;
let sdk: Sdk;
let receivedBytes = 0;

before(async () => {
  member = await startMember("quord");
  sdk = connect({ endpoints: [member.endpoint], timeoutMs: 60_000 });
  const { rpc } = Space.coreOf(sdk);
  const forward = rpc.forward.bind(rpc);
  rpc.forward = async (...args) => {
    const answer = await forward(...args);
    receivedBytes += answer.length;
    return answer;
  };
});

after(async () => {
  await sdk.close();
  await member.stop();
});

/** A request with a query, and perhaps a file. The count of bytes begins anew. */
function ask(query: string, file = ""): ApiRequest {
  const { rpc: client } = Space.coreOf(sdk);
  const known = query.split("&").map((pair) => pair.split("=")[0]!);
  receivedBytes = 0;
  const bytes: Uint8Array = Buffer.from(file);
  return { client, query: new Query(query, known), bytes, context: {} } as ApiRequest;
}

test("an export or an import takes in no more than its bound, however large one page is", async () => {
  const value = Buffer.alloc(1_400_000, "x");
  for (let at = 0; at < 24; at++) await eventually(() => sdk.put(`large/${at}`, value));
  await assert.rejects(exportPrefix(ask("prefix=large/")), /32 MB: use quordctl export/);
  assert.ok(receivedBytes <= 32_000_000, `${receivedBytes}`);
  const request = ask("prefix=large/&format=json&prune=true", '{"a":"1"}');
  await assert.rejects(previewImport(request), /32 MB: use quordctl import/);
  assert.ok(receivedBytes <= 32_000_000, `${receivedBytes}`);
});

test("a delete that guards only names passes a new value, but no new key", async () => {
  const remove = (seen: number, guard: string) =>
    deletePrefix(ask(`prefix=beat/&seen=${seen}&guard=${guard}`));
  const first = await sdk.put("beat/a", "1");
  const second = await sdk.put("beat/b", "1");
  const last = await sdk.put("beat/a", "2");
  await assert.rejects(remove(first.revision, "names"), { status: 409 });
  await assert.rejects(remove(second.revision, "values"), { status: 409 });
  assert.deepEqual(await remove(second.revision, "names"), { revision: last.revision + 1 });
  assert.deepEqual(await remove(second.revision, "names"), {});
});

test("a repeated import names no revision, also if it only deletes", async () => {
  await sdk.put("again/a", "0");
  const query = "prefix=again/&format=json&prune=true";
  for (const file of ['{"a":"1","b":"1"}', '{"a":"1"}']) {
    const { seen } = await previewImport(ask(query, file));
    const write = () => importFile(ask(`${query}&seen=${seen}`, file));
    assert.deepEqual([await write(), await write()], [{ revision: seen + 1 }, {}]);
  }
});

test("a dump is not read as JSON, and a file that resembles one needs its format", async () => {
  const dump = '{"header":{"cluster_id":1,"member_id":2,"revision":3}}';
  const similar = '{"kvs":[{"key":"name"}]}';
  await assert.rejects(previewImport(ask("prefix=d/&format=json", dump)), /choose that format$/);
  await assert.rejects(previewImport(ask("prefix=d/&name=a.json", similar)), /--format json/);
  assert.equal((await previewImport(ask("prefix=d/&format=json", similar))).counts.added, 1);
});

test("the keys of a dump keep their names, and must be in the folder", async () => {
  const dump = '[{"key": "d/a", "flags": 1, "value": "MQ=="}]';
  for (const prefix of ["", "d/"]) {
    const { changes, warnings } = await previewImport(ask(`prefix=${prefix}`, dump));
    assert.deepEqual([changes[0]!.key, changes[0]!.after!.value], ["d/a", "1"]);
    assert.match(warnings.join(), /without Consul's flags/);
  }
  await assert.rejects(previewImport(ask("prefix=e/", dump)), /outside this folder/);
  const part = '{"kvs": [{"key": "ZC9h", "value": "MQ=="}], "more": true}';
  await assert.rejects(previewImport(ask("prefix=d/&format=etcd", part)), /--incomplete/);
});

test("an import that is too large for one transaction is sent to quordctl", async () => {
  const { refusal } = await previewImport(ask("prefix=d/", `A=${"x".repeat(1_700_000)}`));
  assert.match(refusal!, /use quordctl import --in-parts/);
});

test("an export as .properties has the names that Spring reads", async () => {
  await sdk.put("java/db/hosts", '["a"]');
  assert.match(
    (await exportPrefix(ask("prefix=java/&format=properties"))).text,
    /^db\.hosts\[0]=a$/m,
  );
});

test("an import and an export refuse what a Java program would read differently", async () => {
  await sdk.put("twice/quarkus/log/org.shop", "debug");
  const { revision } = await sdk.put("other", "1");
  const query = `prefix=twice/&format=properties&seen=${revision}`;
  const clash = "quarkus.log.org.Shop=info";
  for (const [file, cause] of [
    ["paths[/staff/**]=closed\npaths[/**]=open", /order of a map/],
    [clash, /would stay: "twice\/quarkus\/log\/org.shop"/s],
  ] as const) {
    for (const route of [previewImport, importFile])
      await assert.rejects(route(ask(query, file)), { status: 400, message: cause });
  }
  assert.equal(await sdk.count({ prefix: "twice/" }), 1);
  await assert.rejects(exportPrefix(ask(query)), /Quarkus does not find/);
  assert.ok((await importFile(ask(`${query}&force=true`, clash))).revision);
});

test("an import is refused for a key that has a lease, also one from after the preview", async () => {
  await using lease = await sdk.lease({ ttl: 600 });
  const { revision: seen } = await sdk.put("brief/level", "debug");
  await sdk.put("brief/level", "debug", { lease });
  const query = "prefix=brief/&format=yaml";
  await assert.rejects(importFile(ask(`${query}&seen=${seen}`, "level: info")), { status: 409 });
  const preview = await previewImport(ask(query, "level: debug"));
  assert.match(preview.refusal!, /a lease would later delete .* "brief\/level"/);
  await assert.rejects(importFile(ask(`${query}&seen=${preview.seen}`, "level: debug")), /a lease/);
  assert.equal((await sdk.get("brief/level"))?.text, "debug");
});

test("an export leaves out keys with a lease, and a rename of their folder is refused", async () => {
  await using lease = await sdk.lease({ ttl: 600 });
  await sdk.put("held/lock", "1", { lease });
  const { revision } = await sdk.put("held/workers", "4");
  const { text, count, leased } = await exportPrefix(ask("prefix=held/&format=json"));
  assert.deepEqual([Object.keys(JSON.parse(text)), count, leased], [["workers"], 1, 1]);
  await assert.rejects(renamePrefix(ask(`prefix=held/&to=moved/&seen=${revision}`)), /has a lease/);
  assert.equal(await sdk.count({ prefix: "held/" }), 2);
});

test("the undo of a rename is refused after a change of a moved key, under either name", async () => {
  const changes = [
    (folder: string) => sdk.put(`${folder}/new/7`, "later"),
    (folder: string) => sdk.delete(`${folder}/new/7`),
    (folder: string) => sdk.put(`${folder}/old/7`, "later"),
  ];
  const move = (folder: string, from: string, to: string, rest: string) =>
    renamePrefix(ask(`prefix=${folder}/${from}/&to=${folder}/${to}/&${rest}`));
  /** The keys need a nested transaction. */
  const renamed = async (folder: string): Promise<number> => {
    const puts = Array.from({ length: 50 }, (_, at) => op.put(`${folder}/old/${at}`, "good"));
    const { revision: seen } = await sdk
      .txn()
      .do(...puts)
      .commit();
    return (await move(folder, "old", "new", `seen=${seen}`)).revision!;
  };
  for (const [at, change] of changes.entries()) {
    const seen = await renamed(`moved${at}`);
    const { revision } = await change(`moved${at}`);
    await assert.rejects(move(`moved${at}`, "new", "old", `seen=${seen}&undo=true`), /meanwhile/);
    assert.equal((await sdk.put("moved", "")).revision, revision + 1);
  }
  const seen = await renamed("moved");
  await sdk.put("moved/new/other", "stays");
  await assert.rejects(move("moved", "new", "old", `seen=${seen}`), /since the preview/);
  await move("moved", "new", "old", `seen=${seen}&undo=true`);
  assert.equal(await sdk.count({ prefix: "moved/old/" }), 50);
  assert.equal(await sdk.count({ prefix: "moved/new/" }), 1);
});

test("an undo writes only the keys of its revision, and only their changes refuse it", async () => {
  await using lease = await sdk.lease({ ttl: 600 });
  await Promise.all(Array.from({ length: 300 }, (_, at) => sdk.put(`undo/${at}`, "good")));
  await sdk.put("undo/lock", "", { lease });
  const { revision } = await sdk.delete({ prefix: "undo/" });
  const query = `prefix=undo/&revision=${revision}`;
  const first = await previewUndo(ask(query));
  assert.deepEqual([first.added, first.changes.length, first.hasLater], [300, 200, false]);
  await sdk.put("undo/7", "later");
  await assert.rejects(undo(ask(`${query}&seen=${first.seen}`)), /changed meanwhile/);
  assert.equal(await sdk.count({ prefix: "undo/" }), 1);

  const { seen, hasLater } = await previewUndo(ask(query));
  await sdk.txn().do(op.put("undo/other", "stays")).commit();
  const { added, changed, deleted, skipped } = await undo(ask(`${query}&seen=${seen}`));
  assert.deepEqual([hasLater, added, changed, deleted], [true, 299, 1, 0]);
  assert.deepEqual(skipped, [{ key: "undo/lock" }]);
  assert.equal((await sdk.get("undo/other"))?.text, "stays");
});
