/** The end of the drill: all volumes are lost under writes, and one installation restores them. */
import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { END, perform } from "../../../lib/cluster/calls.ts";
import { say } from "../../../lib/cluster/command.ts";
import { Load } from "../../../lib/cluster/load.ts";
import {
  type Answer,
  type History,
  mergeWatches,
  type Pair,
  type Request,
} from "../../../lib/history/index.ts";
import {
  assertHistory,
  awaitWrites,
  judge,
  reach,
  rollOut,
  settle,
  watchedPartOf,
} from "../pods/checks.ts";
import { assertWaiting, loseVolumes } from "../pods/lost-quorum.ts";
import { ordinals, type Release } from "../pods/release.ts";
import { awaitBackup, DESTINATION, install, QUOTA_BYTES, SHOP } from "./install.ts";

const ALL_KEYS = { key: "", end: END };
/** The policy and the keys of the steps lie between those of the load. */
const FOREIGN = { key: "m", end: "t" };

export async function loseAndRestore(release: Release, load: Load, seed: number): Promise<void> {
  const stored = await awaitBackup(release, load.revision);
  await loseVolumes(release, ordinals(3));
  await assertWaiting(release, ordinals(3), {
    reason: "cluster-existed",
    host: release.pod(0).host,
  });
  load.abort();
  say("all volumes are lost: the members wait, and found no empty cluster");
  const history = { ...watchedPartOf(load), foreign: FOREIGN };
  assertHistory(history);
  await release.uninstall();

  const settings = `restore.from=${DESTINATION},backup.destination=s3://backups/second`;
  await install(release, `--set=${settings},quotaBytes=${4 * QUOTA_BYTES}`);
  const restored = await ask(release, { kind: "range", ...ALL_KEYS });
  assert.ok(restored.revision > load.revision, "the restored cluster uses revisions again");
  const revision = lastRevisionWith(restored.pairs!, history);
  assert.ok(
    revision >= stored,
    `the keys are those of revision ${revision}, but ${stored} was stored`,
  );
  say(
    `restored: the keys are exactly those of revision ${revision}; ${load.revision} was the last`,
  );
  await goOn(release, seed);
}

/** The values of the restore stay set. They must never bring the old data back. */
async function goOn(release: Release, seed: number): Promise<void> {
  // A checked history begins without the load's keys.
  await ask(release, { kind: "delete", key: "", end: FOREIGN.key });
  const { revision } = await ask(release, { kind: "delete", key: FOREIGN.end, end: END });
  const load = new Load({
    nodes: () => release.targets(SHOP),
    seed,
    perSecond: 10,
    from: revision + 1,
  });
  load.start();
  await rollOut(release, () => release.upgrade("image.tag=next"));
  // The last pod is the one that has restored.
  await loseVolumes(release, [2]);
  await settle(release);
  await awaitWrites(release, load);
  await awaitBackup(release, load.revision);
  say("with the same values, an upgrade and a lost volume restore nothing, and the backup goes on");
  await judge(release, load);
}

function ask(release: Release, request: Request): Promise<Answer> {
  return reach(release, async () => {
    const outcome = await perform(release.client(release.pod(0)), request);
    if ("failure" in outcome) throw new Error(outcome.failure.text);
    return outcome.answer;
  });
}

/**
 * The last revision at which the store had these pairs; 0 if it never had. Keys with leases do not
 * count, because they expire after the restore.
 */
function lastRevisionWith(pairs: readonly Pair[], { watches }: History): number {
  const wanted = new Map(pairs.filter(({ lease }) => !lease).map((pair) => [pair.key, pair]));
  const state = new Map<string, Pair>();
  let found = 0;
  for (const [revision, changes] of mergeWatches(watches, assert.fail)) {
    for (const { key, pair } of changes) {
      if (pair === undefined || pair.lease) state.delete(key);
      else state.set(key, pair);
    }
    if (isDeepStrictEqual(state, wanted)) found = revision;
  }
  return found;
}
