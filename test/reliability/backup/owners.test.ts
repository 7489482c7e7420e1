/** Servers with the same settings, and so with the same cluster id, on one destination. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import { runUtl } from "../../../src/commands/quordutl/testkit.ts";
import { readCatalog, readSnapshot, RunWriter } from "../../../src/storage/archive/index.ts";
import { recordName } from "../../../src/storage/archive/records.ts";
import { chunksOf } from "../../../src/storage/archive/testkit.ts";
import { KV } from "../../lib/api.ts";
import { Client } from "../../lib/grpc.ts";
import { ADVERTISED, freshDir, startMember } from "../../lib/processes.ts";
import { Fixture } from "./fixture.ts";

const PEER_URL = `http://127.0.0.1:${ADVERTISED.peer}`;
const NO_RETENTION = { retentionMs: 1, mayShorten: true, snapshotIntervalMs: 1 };

async function serve(t: TestContext, dir: string = join(freshDir(), "data")) {
  const member = await startMember("quord", { dir, name: "default", advertised: ADVERTISED });
  const client = new Client(member.endpoint);
  t.after(async () => {
    client.close();
    await member.stop();
  });
  const put = (value: string): Promise<unknown> =>
    client.call(KV.method.put, { key: Buffer.from("k"), value: Buffer.from(value) });
  return { endpoints: [member.endpoint], put };
}

/** Production's snapshot is empty or has its write. */
async function setUp(t: TestContext, { isEmpty }: { readonly isEmpty: boolean }) {
  const production = await serve(t);
  const fixture = new Fixture(t, production.endpoints);
  if (isEmpty) await fixture.once();
  await production.put("production");
  await fixture.once();
  const get = async (...flags: string[]): Promise<string> => {
    const { out, err } = await runUtl(["backup", "get", fixture.folder, "k", ...flags]);
    return out + err;
  };
  return { production, fixture, get, timeline: (await fixture.timelines())[0]!.id };
}

/** Removes what quord before 0.9.1 did not write. */
async function makeOld({ archive }: Fixture): Promise<void> {
  const { records, timelines } = await readCatalog(archive);
  await archive.store.delete(records.filter(({ kind }) => kind === "owner").map(recordName));
  const snapshot = timelines[0]!.snapshots[0]!;
  const { file, settings } = await readSnapshot(archive, snapshot);
  const writer = new RunWriter(archive, snapshot.run.clusterId, undefined, snapshot.run.id);
  await writer.putSnapshot(chunksOf(await buffer(file)), { ...snapshot, settings });
}

for (const [what, { isEmpty, isOld }] of Object.entries({
  "an empty snapshot": { isEmpty: true, isOld: false },
  "an earlier version's snapshot": { isEmpty: false, isOld: true },
  "an earlier version's empty snapshot": { isEmpty: true, isOld: true },
})) {
  test(`an unrelated server neither hides nor deletes a timeline with ${what}`, async (t) => {
    const { production, fixture, get, timeline } = await setUp(t, { isEmpty });
    if (isOld) await makeOld(fixture);
    const { endpoints, put } = await serve(t);
    for (let runs = 0; runs < 3; runs++) {
      await Promise.all([put("staging"), put("staging")]);
      const backup = fixture.make({ endpoints, isOnce: true, ...NO_RETENTION });
      await backup.run();
      assert.ok(backup.status.isShared);
    }
    for (const at of ["latest", "7"]) assert.match(await get("--at", at), /unrelated clusters/);
    assert.ok((await fixture.timelines())[1]!.snapshots[0]!.revision > 3, "staging's own expire");
    // Production's runs must not apply the retention that staging has recorded.
    for (let runs = 0; runs < 2; runs++) {
      await production.put("later");
      await fixture.once({ retentionMs: undefined, snapshotIntervalMs: 1 });
    }
    assert.match(await get("--timeline", timeline), /k: production/);
    assert.match(await get(), /unrelated clusters/);
  });
}

for (const bump of [0, 1000]) {
  test(`a server that was restored with the bump ${bump} replaces the old timeline`, async (t) => {
    const { fixture, get } = await setUp(t, { isEmpty: false });
    const dir = join(freshDir(), "data");
    const urls = [
      `--initial-cluster=default=${PEER_URL}`,
      `--initial-advertise-peer-urls=${PEER_URL}`,
    ];
    await runUtl([
      "backup",
      "restore",
      fixture.folder,
      `--data-dir=${dir}`,
      `--bump-revision=${bump}`,
      ...urls,
    ]);
    const { endpoints, put } = await serve(t, dir);
    for (let runs = 0; runs < 2; runs++) {
      await put("restored");
      await fixture.once({ endpoints, ...NO_RETENTION });
      assert.match(await get(), /k: restored/);
    }
    const { timelines, records } = await readCatalog(fixture.archive);
    assert.deepEqual(
      [timelines.length, records.filter(({ kind }) => kind === "owner").length],
      [1, 1],
    );
  });
}

test("a full destination is pruned for its owner, and not for an unrelated server", async (t) => {
  const { production, fixture } = await setUp(t, { isEmpty: false });
  for (let runs = 0; runs < 3; runs++) {
    await production.put("later");
    await fixture.once({ snapshotIntervalMs: 1 });
  }
  const snapshots = async (): Promise<number> => (await fixture.timelines())[0]!.snapshots.length;
  const before = await snapshots();
  fixture.outage = "full";

  const { endpoints, put } = await serve(t);
  await put("staging");
  await assert.rejects(fixture.once({ endpoints, ...NO_RETENTION }), /full/);
  assert.equal(await snapshots(), before);

  await production.put("last");
  await assert.rejects(fixture.once(NO_RETENTION), /full/);
  assert.ok((await snapshots()) < before);
});
