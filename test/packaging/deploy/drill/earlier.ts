/** A running release of an earlier chart, with its programs, is upgraded to the checkout's. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { say } from "../../../lib/cluster/command.ts";
import { Load } from "../../../lib/cluster/load.ts";
import { CHART } from "../helm.ts";
import { CORE } from "../kubelet/objects.ts";
import { awaitWrites, judge, reach, rollOut, settle } from "../pods/checks.ts";
import type { Release } from "../pods/release.ts";

export const EARLIER = { commit: "645cba7c", image: "quord:v0.2.0" };

/** `root` has the earlier commit's files. The namespace is empty again afterwards. */
export async function upgradeEarlier(release: Release, root: string, seed: number): Promise<void> {
  const countEarlier = (): number =>
    [...release.pods.values()].filter(({ spec }) => spec.containers[0].image === EARLIER.image)
      .length;
  await release.helm("install", "store", join(root, "deploy/helm/quord"), "--wait");
  const before = await settle(release);
  assert.equal(countEarlier(), 3);
  const certificate = release.certificate("admin");
  const load = new Load({ nodes: () => release.targets("admin"), seed, perSecond: 10 });
  load.start();
  await awaitWrites(release, load);

  // With --reuse-values, the new templates get none of the new chart's defaults.
  const after = await rollOut(release, () =>
    release.helm("upgrade", "store", CHART, "--reuse-values", "--wait"),
  );
  assert.equal(countEarlier(), 0);
  assert.deepEqual(after.ids, before.ids);
  assert.deepEqual(release.certificate("admin"), certificate);
  await awaitWrites(release, load);
  say(`the release of ${EARLIER.commit} is upgraded, and keeps its members and certificates`);
  await judge(release, load);

  await release.uninstall();
  for (const kept of ["secrets", "persistentvolumeclaims"])
    await release.server.call("DELETE", `${CORE}/${kept}`);
  await reach(release, () => assert.equal(release.kubelet.volumes.size, 0));
}
