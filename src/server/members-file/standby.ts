/** The loops of a process that is not a member. Both end early once `signal` aborts. */
import { randomBytes } from "node:crypto";
import { stat } from "node:fs/promises";
import { systemErrorText } from "../../common/base/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import type { Archive } from "../../storage/archive/index.ts";
import { type DataDir, nodeFileIo, renameFile } from "../../storage/disk/index.ts";
import { type ClusterMember, idToHex } from "../../state/cluster/index.ts";
import { clusterId } from "../../state/member-ids/index.ts";
import {
  decideEmpty,
  decideRemoved,
  lineOf,
  type Survey,
  type Wait,
  waits,
} from "../../state/member-list/index.ts";
import type { Bootstrap } from "../bootstrap/index.ts";
import type { Config } from "../config/index.ts";
import { ClaimFile, type StoredClaim } from "./claim-file.ts";
import type { Observer } from "./observer.ts";

export interface StandbyOptions {
  readonly observer: Observer;
  readonly config: Config;
  readonly dir: DataDir;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

/** Waits as an empty process until the claim file names the cluster with which it can start. */
export async function awaitCluster(options: StandbyOptions): Promise<void> {
  const { observer, config, dir, logger, signal } = options;
  const { expectedClusterId, backupDestination } = config.membersFile!;
  const witness = { expectedClusterId, isExisting: config.initialClusterState === "existing" };
  const backupObstacle = backupCheck(backupDestination);
  const file = new ClaimFile(dir.wal);
  const store = (next: StoredClaim): Promise<StoredClaim> => file.write(next).then(() => next);
  const stored = await file.read();
  // There is no log. So an id that has run has lost its votes, and must never be used again.
  let claim = stored === undefined || stored.isUsed ? await store(newClaim()) : stored;
  observer.presence = () => ({ state: "empty", id: claim.id, founders: claim.founders });
  while (!signal.aborted) {
    const step = decideEmpty(await survey(observer), claim, witness);
    let wait = step.kind === "wait" ? step.wait : undefined;
    if (step.kind === "redraw") claim = await store(newClaim());
    else if (step.kind === "promise") {
      const hanging = waits.backupUnknown("--backup-destination has not answered yet");
      wait = await observer.during(backupObstacle(), hanging);
      if (wait === undefined) claim = await store({ id: claim.id, founders: step.founders });
    } else if (step.kind !== "wait") {
      const start = startOf(claim, step.kind === "join" ? step : undefined);
      const what = start.isFounder ? "founding" : "joining";
      logger.info(`${what} a cluster by the members file`, fieldsOf(start.ids));
      return file.write({ ...claim, start });
    }
    await observer.pause(wait);
  }
}

function newClaim(): StoredClaim {
  return { id: randomBytes(8).readBigUInt64BE() || 1n, founders: [] };
}

/**
 * A process whose promised cluster is already running still starts as a founder. It then has the
 * first entries of the log, and can be elected if the first founder fails.
 */
function startOf(
  { id, founders }: StoredClaim,
  running: { readonly clusterId: bigint; readonly members: readonly ClusterMember[] } | undefined,
): Bootstrap {
  const promised = { clusterId: clusterId(founders.map((one) => one.id)), members: founders };
  const isFounder = running === undefined || running.clusterId === promised.clusterId;
  const cluster = isFounder ? promised : running;
  const ids = { memberId: id, clusterId: cluster.clusterId };
  return { ids, members: cluster.members, isFounder, hasServed: false };
}

/**
 * Returns a function that says why the destination of backups forbids a new cluster: it has one, or
 * it cannot be read. All calls share one archive, which bounds its connections and hanging calls.
 */
function backupCheck(destination: string): () => Promise<Wait | undefined> {
  let archive: Archive | undefined;
  return async () => {
    if (destination === "") return undefined;
    const { hasBackups, openArchive } = await import("../../storage/archive/index.ts");
    try {
      const env = { ...process.env, QUORD_BACKUP_KEY_FILE: undefined };
      archive ??= openArchive(destination, { flags: {}, env });
      if (await hasBackups(archive)) return waits.backupExists(archive.store.url);
      // A store lists a missing folder as empty, but its share may just not be mounted.
      if (archive.store.url.startsWith("/")) await stat(archive.store.url);
      return undefined;
    } catch (error) {
      return waits.backupUnknown(systemErrorText(error as Error));
    }
  };
}

/** Waits as a removed member until it is listed again, and then renames the folder of its data. */
export async function awaitRelisting(
  ids: Bootstrap["ids"],
  { observer, config, dir, logger, signal }: StandbyOptions,
): Promise<void> {
  observer.presence = () => ({ state: "removed", id: ids.memberId, clusterId: ids.clusterId });
  logger.warn("this member was removed from its cluster, and stays idle", fieldsOf(ids));
  while (!signal.aborted) {
    const wait = decideRemoved(await survey(observer), ids.clusterId);
    // Two directories cannot be renamed in one step, and a crash would leave half a member.
    if (wait !== undefined || config.walDir !== "") {
      await observer.pause(wait ?? waits.separateLog());
      continue;
    }
    const to = `member.removed-${idToHex(ids.memberId)}`;
    await renameFile(nodeFileIo, { directory: dir.path, from: "member", to });
    logger.warn("this member is listed again; its old data can be deleted", {
      path: `${dir.path}/${to}`,
    });
    return;
  }
}

/** A process that is not listed asks nobody. */
async function survey(observer: Observer): Promise<Survey> {
  const { name, list } = observer;
  const own = lineOf(list, name)?.url;
  const urls = list.map(({ url }) => url);
  return { name, list, answers: own === undefined ? new Map() : await observer.ask(urls, [own]) };
}

const fieldsOf = (ids: Bootstrap["ids"]): object => ({
  "local-member-id": idToHex(ids.memberId),
  "cluster-id": idToHex(ids.clusterId),
});
