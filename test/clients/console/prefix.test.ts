/** The console's routes for all keys of a prefix, against a real member. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import {
  deletePrefix,
  exportPrefix,
  findRollbackLeases,
  importFile,
  previewImport,
} from "../../../src/apps/console/api/prefix.ts";
import type { ApiRequest } from "../../../src/apps/console/api/request.ts";
import { type Client, history, StatusError } from "../../../src/client/core/index.ts";
import { connect, op, type Client as Sdk } from "../../../src/client/sdk/index.ts";
import { Space } from "../../../src/client/sdk/space.ts";
import { Query } from "../../../src/server/http-api/index.ts";
import { CODE } from "../../../src/wire/proto/index.ts";
import { type Member, startMember } from "../../lib/processes.ts";
import { eventually } from "../../lib/until.ts";

let member: Member;
let sdk: Sdk;
let receivedBytes = 0;
let calls = 0;

before(async () => {
  member = await startMember("quord");
  sdk = connect({ endpoints: [member.endpoint], timeoutMs: 60_000 });
  const { rpc } = Space.coreOf(sdk);
  const forward = rpc.forward.bind(rpc);
  rpc.forward = async (...args) => {
    const answer = await forward(...args);
    calls++;
    receivedBytes += answer.length;
    return answer;
  };
});

after(async () => {
  await sdk.close();
  await member.stop();
});

/** A request with a query, and perhaps a file. The counts of calls and bytes begin anew. */
function ask(query: string, file = ""): ApiRequest {
  const { rpc: client } = Space.coreOf(sdk);
  const known = query.split("&").map((pair) => pair.split("=")[0]!);
  receivedBytes = calls = 0;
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

test("an import and an export warn of what a Java program would read differently", async () => {
  await sdk.put("twice/quarkus/log/org.shop", "debug");
  const file = "quarkus.log.org.shop=info\npaths[/staff/**]=closed\npaths[/**]=open";
  const { warnings } = await previewImport(ask("prefix=twice/&format=properties", file));
  assert.match(warnings.join(), /order of a map.*both set.*"twice\/quarkus\/log\/org.shop"/);
  const { warning } = await exportPrefix(ask("prefix=twice/&format=properties"));
  assert.match(warning!, /Quarkus does not find/);
});

test("the leases of a rollback take one call, however many keys it has", async () => {
  const { revision: to } = await sdk.put("many/first", "");
  const puts = Array.from({ length: 100 }, (_, at) => op.put(`many/${at}`, "x".repeat(1000)));
  await sdk
    .txn()
    .do(...puts)
    .commit();
  const answer = await findRollbackLeases(ask(`prefix=many/&to=${to}&seen=${to + 1}`));
  assert.deepEqual([answer, calls], [{ hasLease: false }, 1]);
  assert.ok(receivedBytes < 100, `${receivedBytes}`);
});

/** Each function changes the answer to a rollback into that of another kind of server. */
const SERVERS: Readonly<Record<string, (answer: object) => object>> = {
  "plans it": (answer) => answer,
  "plans it, but says nothing of leases": (answer) => ({ ...answer, hasLease: undefined }),
  "cannot plan it": () => {
    throw new StatusError(CODE.unimplemented, "unknown service");
  },
};

for (const [kind, rewrite] of Object.entries(SERVERS)) {
  test(`only the keys that a rollback writes count for leases, if the server ${kind}`, async () => {
    const warns = async (to: number): Promise<boolean> => {
      const { revision: seen } = await sdk.put("outside", "");
      const request = ask(`prefix=held/&to=${to}&seen=${seen}`);
      const call = async (...args: Parameters<Client["call"]>): Promise<unknown> => {
        const answer = await request.client.call(...args);
        return args[0].path === history.rollback.path ? rewrite(answer as object) : answer;
      };
      return (await findRollbackLeases({ ...request, client: { call } as Client })).hasLease;
    };
    await using lease = await sdk.lease({ ttl: 600 });
    await using other = await sdk.lease({ ttl: 600 });
    const { revision: held } = await sdk.put("held/lock", "1", { lease });
    assert.equal(await warns(held - 1), true, "it would delete the key");
    await sdk.put("held/lock", "1", { lease });
    assert.equal(await warns(held), false, "the key is as it was");
    await sdk.delete("held/lock");
    assert.equal(await warns(held), true, "it would bring the key back");
    await lease.revoke();
    assert.equal(await warns(held), false, "the key is skipped");
    await sdk.put("held/lock", "2", { lease: other });
    assert.equal(await warns(held), false, "the key is skipped, and keeps its new lease");
  });
}
