/** The console's routes for all keys of a prefix, against a real member. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import {
  deletePrefix,
  exportPrefix,
  importFile,
  previewImport,
} from "../../../src/apps/console/api/prefix.ts";
import type { ApiRequest } from "../../../src/apps/console/api/request.ts";
import type { Client } from "../../../src/client/core/index.ts";
import { connect, type Client as Sdk } from "../../../src/client/sdk/index.ts";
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
});

after(async () => {
  await sdk.close();
  await member.stop();
});

/** A request with a query, and perhaps a file. It counts the bytes of the member's answers. */
function ask(query: string, file = ""): ApiRequest {
  const { rpc } = Space.coreOf(sdk);
  const forward: Client["forward"] = async (...args) => {
    const answer = await rpc.forward(...args);
    receivedBytes += answer.length;
    return answer;
  };
  const known = query.split("&").map((pair) => pair.split("=")[0]!);
  receivedBytes = 0;
  const client = { call: rpc.call, forward };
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
