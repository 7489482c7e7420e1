/** The loops of a process that is not a member. They end early once `signal` aborts. */
import { type ClusterMember, idToHex } from "../../state/cluster/index.ts";
import { clusterId } from "../../state/member-ids/index.ts";
import { decideEmpty, decideRemoved, lineOf, waits } from "../../state/member-list/index.ts";
import type { Bootstrap } from "../bootstrap/index.ts";
import type { StoredClaim } from "./claim-file.ts";
import type { Ids, LoopOptions } from "./ports.ts";
import { survey } from "./survey.ts";

/** Without a line, and without flags for its URLs, the process does not know where to listen. */
export async function awaitLine({ observer, signal }: LoopOptions): Promise<void> {
  const { name } = observer;
  while (lineOf(observer.list, name) === undefined && !signal.aborted)
    await observer.pause(waits.notListed(name));
}

/**
 * Waits as an empty process until the claim file names the cluster with which it can start.
 * `onClaim` gets only claims that are stored.
 */
export async function awaitCluster(
  options: LoopOptions,
  onClaim: (claim: StoredClaim) => void,
): Promise<void> {
  const { observer, witness, drawId, backupObstacle, logger, signal } = options;
  const { claims } = options.disk;
  const { name } = observer;
  const newClaim = (): StoredClaim => ({ id: drawId(), name, founders: [] });
  const store = (next: StoredClaim): Promise<StoredClaim> => claims.write(next).then(() => next);
  const stored = await claims.read();
  let claim = stored !== undefined && mayKeep(stored, name) ? stored : await store(newClaim());
  onClaim(claim);
  while (!signal.aborted) {
    const step = decideEmpty(await survey(observer), claim, witness);
    let wait = step.kind === "wait" ? step.wait : undefined;
    if (step.kind === "redraw") claim = await store(newClaim());
    else if (step.kind === "promise") {
      const hanging = waits.backupUnknown("--backup-destination has not answered yet");
      wait = await observer.during(backupObstacle(), hanging);
      if (wait === undefined) claim = await store({ id: claim.id, name, founders: step.founders });
    } else if (step.kind !== "wait") {
      const start = startOf(claim, step.kind === "join" ? step : undefined);
      const what = start.isFounder ? "founding" : "joining";
      logger.info(`${what} a cluster by the members file`, fieldsOf(start.ids));
      return claims.write({ ...claim, start });
    }
    onClaim(claim);
    await observer.pause(wait);
  }
}

/**
 * Whether a process without a log may go on with a stored claim. An id that has run has lost its
 * votes. The claim of another name is a copy. Its URL would not always tell, because an outdated
 * list can give this process the URL that the original has now.
 */
function mayKeep(stored: StoredClaim, name: string): boolean {
  const owner = stored.name ?? stored.founders.find(({ id }) => id === stored.id)?.name;
  return owner === name && !stored.isUsed;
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

/** Waits as a removed member until it is listed again, and then renames the folder of its data. */
export async function awaitRelisting(
  ids: Ids,
  { observer, disk, logger, signal }: LoopOptions,
): Promise<void> {
  logger.warn("this member was removed from its cluster, and stays idle", fieldsOf(ids));
  while (!signal.aborted) {
    const wait = decideRemoved(await survey(observer), ids.clusterId);
    if (wait !== undefined) {
      await observer.pause(wait);
      continue;
    }
    const path = await disk.putAside(`removed-${idToHex(ids.memberId)}`);
    logger.warn("this member is listed again, and has put its old data aside", { path });
    return;
  }
}

const fieldsOf = (ids: Ids): object => ({
  "local-member-id": idToHex(ids.memberId),
  "cluster-id": idToHex(ids.clusterId),
});
