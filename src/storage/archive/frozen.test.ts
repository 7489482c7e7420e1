/** A member of quord wrote these archives. Never regenerate them: users have such files. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { bytesToHex } from "../../common/base/index.ts";
import { openArchive } from "./archive.ts";
import { readCatalog } from "./catalog.ts";
import { readEntries } from "./entries.ts";
import { planRestore } from "./plans/restore-plan.ts";
import { parseRecord, rulingRetention } from "./records.ts";
import { readSnapshot } from "./snapshot.ts";

const DATA = join(import.meta.dirname, "../../../test/data/backup-v1");
/** The snapshot has `shop/workers` = 4. */
const SNAPSHOT_SHA256 = "9a5d6d7801b6810a4bc5a1e3c3f0c6de8b9591a09475b23043f7d5d948712e9c";
/** `put shop/workers 8`, `put shop/name corner`, and from a second run `del shop/workers`. */
const ENTRIES = [
  "22110a0c73686f702f776f726b657273120138a2060b0885c8a5e483d6e8d68f01a20609c03ed5b2f281abb400",
  "22130a0973686f702f6e616d651206636f726e6572a2060b0886c8a5e483d6e8d68f01a20609c03ed8b5f281abb400",
  "2a0e0a0c73686f702f776f726b657273a2060b0887c8a5e483d6e8d68f01a20609c03e99bbf281abb400",
].map((data, at) => ({ index: 6 + at, term: 2, type: 0, data }));

const FLAGS = { plain: {}, encrypted: { "encryption-key-file": join(DATA, "key.txt") } };

for (const [kind, flags] of Object.entries(FLAGS)) {
  test(`the ${kind} archive of version 1 opens whole`, async () => {
    const archive = openArchive(join(DATA, kind), { flags, env: {} });
    const catalog = await readCatalog(archive);
    const { snapshot, segments, span } = planRestore(catalog, { kind: "latest" });
    assert.equal(catalog.clusterId, 0xe158ec2401a6541n);
    assert.deepEqual([snapshot.revision, span.lastRevision, span.lastMs], [2, 5, 1798253092249]);
    const { settings, file } = await readSnapshot(archive, snapshot);
    assert.deepEqual(settings, {
      leaseTtlSecondsMin: 2,
      learnersMax: 1,
      persistCheckpoints: false,
    });
    const bytes = await buffer(file);
    assert.equal(createHash("sha256").update(bytes).digest("hex"), SNAPSHOT_SHA256);
    const entries = [];
    for await (const batch of readEntries(archive, segments, snapshot.index)) {
      for (const entry of batch) entries.push({ ...entry, data: bytesToHex(entry.data) });
    }
    assert.deepEqual(entries, ENTRIES);
  });
}

test("the records of version 1 are read, and the retention of a later version keeps all", async () => {
  const read = (kind: string) => readCatalog(openArchive(join(DATA, kind), { flags: {}, env: {} }));
  const { retention, records } = await read("records");
  const sinceMs = 1798253099000;
  assert.deepEqual(retention, { kind: "retention", serial: 2, keepMs: 2_592_000_000, sinceMs });
  const ids = { founding: 0x5f1c0d9a7be24410n, member: 0x8e9e05c52164694dn };
  const restores = records.filter(({ kind }) => kind === "restore");
  assert.deepEqual(restores, [{ kind: "restore", revision: 2_000_000_000, ...ids }]);
  assert.equal(records.length, 4);
  const later = parseRecord("quord-v1/retention-v2-anything")!;
  assert.equal(rulingRetention([...records, later])!.keepMs, Infinity);
});
