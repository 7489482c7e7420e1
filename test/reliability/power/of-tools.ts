/** Scenarios in which the power goes while a command writes, or just after it has ended. */
import assert from "node:assert/strict";
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { TAKEOVER_RECORD } from "../../../src/storage/disk/index.ts";
import { Maintenance } from "../../lib/api.ts";
import { serverProgram } from "../../lib/binaries.ts";
import { Daemon } from "../../lib/daemon.ts";
import type { Client } from "../../lib/grpc.ts";
import { freshDir, type Ports } from "../../lib/processes.ts";
import { eventually } from "../../lib/until.ts";
import { History } from "./history.ts";
import {
  checkMember,
  HANG_MS,
  poll,
  Server,
  type Settings,
  succeed,
  walFlags,
} from "./programs.ts";
import type { Recorder, Recovery, Scenario } from "./scenario.ts";

/** The member of which snapshots and backups are taken. Its disk never loses power. */
const SOURCE: Ports = { client: 3000, peer: 4000 };
const FROM_SOURCE: readonly string[] = [
  `--endpoints=127.0.0.1:${SOURCE.client}`,
  `--dial-timeout=${HANG_MS}ms`,
];
const BACKUP_METRICS = "127.0.0.1:5000";

export const TOOL_SCENARIOS: readonly Scenario[] = [
  { name: "snapshot-save", weight: 0.5, record: snapshotSave },
  { name: "snapshot-restore", weight: 2, record: (recorder) => restore(recorder, "snapshot") },
  { name: "backup", weight: 2.5, record: backup },
  { name: "backup-restore", weight: 2, record: (recorder) => restore(recorder, "backup") },
  { name: "takeover", weight: 2, record: (recorder) => takeover(recorder) },
  {
    name: "takeover-wal-dir",
    weight: 3,
    record: (recorder) => takeover(recorder, join(recorder.path, "wal")),
  },
];

const SAVE: Readonly<Record<"snapshot" | "backup", (path: string) => Promise<string>>> = {
  snapshot: (path) => succeed("quordctl", ["snapshot", "save", path, ...FROM_SOURCE]),
  backup: (path) => succeed("quord", ["backup", "--once", "--to", path, ...FROM_SOURCE]),
};

async function startWithData(settings: Settings, history: History): Promise<Server> {
  const server = await Server.spawn(settings);
  await history.write(await server.serving(), 10);
  return server;
}

const startSource = (history: History): Promise<Server> =>
  startWithData({ dir: freshDir(), ports: SOURCE }, history);

/** The file is whole or missing, and is there once the command has said so. */
async function snapshotSave(recorder: Recorder): Promise<Recovery> {
  const path = join(recorder.path, "snapshot.db");
  await using _source = await startSource(new History());
  recorder.begin();
  await SAVE.snapshot(path);
  recorder.acknowledge({ isDone: true });
  const saved = readFileSync(path);
  return {
    check: async ({ isDone }) => {
      if (existsSync(path)) assert.ok(readFileSync(path).equals(saved), "the snapshot differs");
      else assert.ok(!isDone, "the saved snapshot is lost");
    },
  };
}

/** The folder `member` is whole or missing. If it is missing, the same command makes it. */
async function restore(recorder: Recorder, kind: keyof typeof SAVE): Promise<Recovery> {
  const [saved, dir] = [join(freshDir(), kind), join(recorder.path, "lib/data")];
  const history = new History();
  await using _source = await startSource(history);
  await SAVE[kind](saved);
  const args = [kind, "restore", saved, "--data-dir", dir];
  recorder.begin();
  await succeed("quordutl", args);
  recorder.acknowledge({ isDone: true });
  return {
    check: async ({ isDone }) => {
      if (!isDone && !existsSync(join(dir, "member"))) await succeed("quordutl", args);
      await checkMember({ dir }, { history, revision: history.revision });
    },
  };
}

/** The folder restores all that the backup has reported as stored, and the backup can go on. */
async function backup(recorder: Recorder): Promise<Recovery> {
  const [folder, dir] = [join(recorder.path, "backups/a"), freshDir()];
  const history = new History();
  const source = await startSource(history);
  const args = ["backup", "--to", folder, ...FROM_SOURCE];
  recorder.begin();
  const following = ["--upload-interval=100ms", `--metrics-addr=${BACKUP_METRICS}`];
  const daemon = new Daemon(serverProgram("quord"), [...args, ...following]);
  for (let round = 0; round < 3; round++) {
    await poll(async () => (await storedRevision()) >= history.revision);
    recorder.acknowledge({ revision: history.revision });
    await history.write(source.client, 2);
  }
  await daemon.stop("SIGKILL");
  // Each of these runs takes a snapshot, and deletes what has become needless.
  const pruning = ["--once", "--snapshot-interval=1ms", "--retention=1ms", "--shorten-retention"];
  for (let round = 0; round < 2; round++) {
    await history.write(source.client, 1);
    await succeed("quord", [...args, ...pruning]);
    recorder.acknowledge({ revision: history.revision });
  }
  return {
    check: async ({ revision }) => {
      if (revision > 0) {
        rmSync(dir, { recursive: true, force: true });
        await succeed("quordutl", ["backup", "restore", folder, "--data-dir", dir]);
        await checkMember({ dir }, { history, revision });
      }
      await SAVE.backup(folder);
      await succeed("quordutl", ["backup", "verify", folder]);
    },
    end: () => source[Symbol.asyncDispose](),
  };
}

/** 0 while the backup does not answer. */
async function storedRevision(): Promise<number> {
  const response = await fetch(`http://${BACKUP_METRICS}/metrics`).catch(() => undefined);
  return Number(/^quord_backup_revision (.+)/m.exec((await response?.text()) ?? "")?.[1] ?? 0);
}

/**
 * The directory is the old member's or the new cluster's, or has the record with which the same
 * command finishes. Once the command has succeeded, the old member never comes back.
 */
async function takeover(recorder: Recorder, walDir?: string): Promise<Recovery> {
  const settings = { dir: join(recorder.path, "data"), walDir };
  const history = new History();
  const old = await startWithData(settings, history);
  await old[Symbol.asyncDispose]();
  const args = ["takeover", settings.dir, ...walFlags(settings), "-w", "json"];
  recorder.begin();
  const { clusterId } = JSON.parse(await succeed("quordutl", args));
  recorder.acknowledge({ isDone: true });
  const also = async (client: Client): Promise<void> => {
    const { header } = await eventually(() => client.call(Maintenance.method.status, {}));
    assert.equal(header!.clusterId.toString(16), clusterId, "the takeover is lost");
  };
  return {
    check: async ({ isDone }) => {
      const isUnfinished = !isDone && existsSync(join(settings.dir, TAKEOVER_RECORD));
      if (isUnfinished) await succeed("quordutl", args);
      const isNew = isDone || isUnfinished;
      await checkMember(settings, { history, revision: history.revision, ...(isNew && { also }) });
    },
  };
}
