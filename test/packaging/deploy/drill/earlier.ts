/** A running release of the first chart, with its programs, is upgraded to the checkout's. */
import assert from "node:assert/strict";
import { QUORD_VERSION } from "../../../../src/common/command-line/index.ts";
import { say } from "../../../lib/cluster/command.ts";
import { Load } from "../../../lib/cluster/load.ts";
import { CHART, chartOf } from "../helm.ts";
import { CORE } from "../stand-in/objects.ts";
import { awaitWrites, judge, reach, rollOut, settle } from "../pods/checks.ts";
import type { Release } from "../pods/release.ts";

export const FIRST = { commit: "645cba7c", tag: "v0.2.0" } as const;

/** The namespace is empty again afterwards. */
export async function upgradeFirstChart(release: Release, seed: number): Promise<void> {
  const assertTag = (tag: string): void => {
    const images = [...release.pods.values()].map(({ spec }) => spec.containers[0].image);
    assert.deepEqual(images, Array(3).fill(`quord:${tag}`));
  };
  await release.helm("install", "store", chartOf(FIRST.commit), "--wait");
  const before = await settle(release);
  assertTag(FIRST.tag);
  const certificate = release.certificate("admin");
  const load = new Load({
    nodes: () => release.targets("admin"),
    seed,
    perSecond: 10,
    hidesReleases: true,
  });
  load.start();
  await awaitWrites(release, load);

  // With --reuse-values, the new templates get none of the new chart's defaults.
  const after = await rollOut(release, () =>
    release.helm("upgrade", "store", CHART, "--reuse-values", "--wait"),
  );
  assertTag(`v${QUORD_VERSION}`);
  assert.deepEqual(after.ids, before.ids);
  assert.deepEqual(release.certificate("admin"), certificate);
  await awaitWrites(release, load);
  say("the first chart's release is upgraded, and has kept its members and certificates");
  await judge(release, load);

  await release.uninstall();
  for (const kept of ["secrets", "persistentvolumeclaims"])
    await release.server.call("DELETE", `${CORE}/${kept}`);
  await reach(release, () => assert.equal(release.kubelet.volumes.size, 0));
}
