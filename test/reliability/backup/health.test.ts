/** A backup of a real member in a real folder, which loses objects or gets another key. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { cpSync, readdirSync, renameSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { LIST_MS, PROBE_MS } from "../../../src/apps/backup/steps/checker.ts";
import { Logger } from "../../../src/common/observe/index.ts";
import {
  type Archive,
  neededForLatest,
  openArchive,
  readCatalog,
} from "../../../src/storage/archive/index.ts";
import { planRestore } from "../../../src/storage/archive/plans/restore-plan.ts";
import { freshDir } from "../../lib/processes.ts";
import { until } from "../../lib/until.ts";
import { setUp } from "./fixture.ts";

const HOUR_MS = 3_600_000;

/** The objects that `--at latest` reads. Throws if the user would have to choose a timeline. */
async function latest(archive: Archive) {
  const { snapshot, segments } = planRestore(await readCatalog(archive), { kind: "latest" });
  const objects = [snapshot, ...segments];
  const keyIds = [...new Set(objects.map(({ run }) => run.keyId))];
  return { names: objects.map(({ name }) => name), revision: objects.at(-1)!.revision, keyIds };
}

/**
 * Ways to lose objects. Each gets the folder, the paths of a snapshot and two segments, and a copy
 * of the folder from before these were written.
 */
const LOSSES: Record<string, (folder: string, paths: string[], copy: string) => void> = {
  "is emptied": (folder) => rmSync(join(folder, "quord-v1"), { recursive: true }),
  "is replaced by an older copy": (folder, _, copy) => {
    renameSync(join(folder, "quord-v1"), join(copy, "gone"));
    renameSync(join(copy, "quord-v1"), join(folder, "quord-v1"));
  },
  "loses the snapshot": (_, [snapshot]) => rmSync(snapshot!),
  "loses a segment in the middle": (_, paths) => rmSync(paths.at(-2)!),
  "has half of the snapshot": (_, [snapshot]) => truncateSync(snapshot!, 100),
};

describe("a backup", { concurrency: true }, () => {
  for (const [what, lose] of Object.entries(LOSSES)) {
    test(`of an idle cluster is ill when its folder ${what}, and mends it`, async (t) => {
      const { fixture, put } = await setUp(t);
      const backup = await fixture.start();
      await fixture.complete(backup);
      const copy = freshDir();
      cpSync(fixture.folder, copy, { recursive: true });
      let revision = 0;
      for (let segments = 0; segments < 2; segments++) {
        revision = await put("key");
        await until(() => backup.status.revision === revision);
      }
      const { names } = await latest(fixture.archive);
      fixture.outage = "unavailable";
      lose(
        fixture.folder,
        names.map((name) => join(fixture.folder, name)),
        copy,
      );
      fixture.skippedMs += LIST_MS.first;
      await until(() => backup.status.losses === 1);
      assert.match(
        fixture.healthProblemOf(backup)!,
        /cannot be restored: .*quord-v1.* (is missing|has 100 of)/,
      );
      fixture.outage = undefined;
      await until(() => fixture.healthProblemOf(backup) === undefined);
      const mended = await latest(fixture.archive);
      assert.deepEqual([mended.revision, mended.names.length], [revision, 1]);
      assert.ok(!names.includes(mended.names[0]!));
    });
  }

  test("that starts on a destination with a hole says so, and mends it", async (t) => {
    const { fixture, put } = await setUp(t);
    let revision = 0;
    for (let runs = 0; runs < 3; runs++) {
      revision = await put("key");
      await fixture.once();
    }
    rmSync(join(fixture.folder, (await latest(fixture.archive)).names.at(-2)!));
    const backup = fixture.make({ isOnce: true });
    await backup.run();
    assert.deepEqual(
      [backup.status.losses, (await latest(fixture.archive)).revision],
      [1, revision],
    );
  });

  test("with --once fails if its uploads are confirmed, but not there", async (t) => {
    const { fixture } = await setUp(t);
    fixture.archive.store.put = async (_, body) => void (await Array.fromAsync(body));
    await assert.rejects(fixture.once(), /cannot be restored: .*\.snapshot is missing/);
  });

  test("is ill while its checks hang, and can be stopped", async (t) => {
    const { fixture } = await setUp(t);
    const backup = await fixture.start();
    await fixture.complete(backup);
    const { promise } = Promise.withResolvers<never>();
    fixture.archive.store.sizeOf = () => promise;
    fixture.archive.store.list = () => ({
      [Symbol.asyncIterator]: () => ({ next: () => promise }),
    });
    // A check that began earlier may still succeed and restart the timeout, so this repeats.
    await until(async () => {
      fixture.skippedMs += 4 * PROBE_MS;
      await fixture.complete(backup);
      return fixture.healthProblemOf(backup)?.includes("has not answered a check");
    });
  });

  test("follows its key file, and keeps its keys while the file is broken", async (t) => {
    const { fixture, put } = await setUp(t);
    const [file, old, next] = [join(freshDir(), "keys"), newKey(), newKey()];
    const archive = withKeys(fixture.folder, file, old);
    const backup = await fixture.start({ archive });
    writeFileSync(file, "no key");
    await until(() => backup.status.failures > 0);
    const revision = await put("key");
    await until(() => backup.status.revision === revision);
    assert.deepEqual((await latest(archive)).keyIds, [archive.keys[0]!.id]);
    const changed = withKeys(fixture.folder, file, next + old);
    await until(async () => (await latest(changed)).keyIds.join() === changed.keys[0]!.id);
    const later = await put("key");
    await until(() => backup.status.revision === later);
    const [timeline, ...others] = await fixture.timelines();
    const keyIds = neededForLatest(timeline!)!.map(({ run }) => run.keyId);
    assert.deepEqual(
      [others, timeline!.gaps, [...new Set(keyIds)]],
      [[], [], [changed.keys[0]!.id]],
    );
  });

  test("that starts with a new first key stores a snapshot under it", async (t) => {
    const { fixture } = await setUp(t);
    const [file, old] = [join(freshDir(), "keys"), newKey()];
    await fixture.once({ archive: withKeys(fixture.folder, file, old) });
    await assert.rejects(
      fixture.once({ archive: withKeys(fixture.folder, file, newKey()) }),
      /wrong key/,
    );
    const archive = withKeys(fixture.folder, file, newKey() + old);
    await fixture.once({ archive });
    assert.deepEqual((await latest(archive)).keyIds, [archive.keys[0]!.id]);
  });

  test("shortens the remembered retention only when it is told to", async (t) => {
    const { fixture } = await setUp(t);
    const after = async (retentionMs: number | undefined, mayShorten = false) => {
      await fixture.once({ retentionMs, mayShorten });
      return (await readCatalog(fixture.archive)).retention!.keepMs / HOUR_MS;
    };
    const hours = [await after(720 * HOUR_MS), await after(undefined), await after(HOUR_MS)];
    assert.deepEqual([...hours, await after(HOUR_MS, true)], [720, 720, 720, 1]);
  });

  test("warns when somebody has lengthened its retention", async (t) => {
    const { fixture, put } = await setUp(t);
    const lines: string[] = [];
    const write = (line: string): void => void lines.push(line);
    const sinks = [{ write, flush: () => {}, onLost: () => {} }];
    const logger = new Logger({ level: "warn", sinks });
    await fixture.start({ retentionMs: HOUR_MS, snapshotIntervalMs: 1, logger });
    await fixture.once({ retentionMs: Infinity });
    await until(async () => {
      await put("key");
      return lines.some((line) => line.includes("keeps its backups forever"));
    });
  });

  test("writes nothing into the destination of another cluster", async (t) => {
    const { servers, fixture } = await setUp(t);
    await fixture.once({ retentionMs: HOUR_MS });
    const before = readdirSync(fixture.folder, { recursive: true });
    await servers.restore(await servers.snapshot(), { newClusterId: true });
    await assert.rejects(fixture.once({ retentionMs: 1, mayShorten: true }), /of its own/);
    assert.deepEqual(readdirSync(fixture.folder, { recursive: true }), before);
  });
});

const newKey = (): string => `${randomBytes(32).toString("hex")}\n`;

function withKeys(folder: string, file: string, text: string): Archive {
  writeFileSync(file, text);
  return openArchive(folder, { flags: { "encryption-key-file": file }, env: {} });
}
