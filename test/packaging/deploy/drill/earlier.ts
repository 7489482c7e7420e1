/**
 * A running release of the first chart, with its programs, is upgraded to the checkout's. It then
 * goes back to the last released version, and forward again.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { QUORD_VERSION } from "../../../../src/common/command-line/index.ts";
import { type Build, buildOf, RELEASES } from "../../../compatibility/releases/releases.ts";
import { say } from "../../../lib/cluster/command.ts";
import { Load } from "../../../lib/cluster/load.ts";
import { CHART } from "../helm.ts";
import { CORE } from "../stand-in/objects.ts";
import { awaitWrites, judge, reach, rollOut, settle } from "../pods/checks.ts";
import type { Release } from "../pods/release.ts";

const FIRST = { commit: "645cba7c", tag: "v0.2.0" } as const;
/** Between two releases the checkout has the last one's version, so this tag is no version. */
const LAST = { commit: RELEASES.at(-1)!, tag: "last" };

/** Builds the earlier releases, and returns their folders by the names of their images. */
export function earlierImages(): Map<string, string> {
  return new Map([FIRST, LAST].map(({ commit, tag }) => [`quord:${tag}`, buildOf(commit).root]));
}

const chartOf = (commit: Build["name"]): string => join(buildOf(commit).root, "deploy/helm/quord");

/** The namespace is empty again afterwards. */
export async function upgradeAndDowngrade(release: Release, seed: number): Promise<void> {
  const assertTag = (tag: string): void => {
    const images = [...release.pods.values()].map(({ spec }) => spec.containers[0].image);
    assert.deepEqual(images, Array(3).fill(`quord:${tag}`));
  };
  await release.helm("install", "store", chartOf(FIRST.commit), "--wait");
  const before = await settle(release);
  assertTag(FIRST.tag);
  const certificate = release.certificate("admin");
  const load = new Load({ nodes: () => release.targets("admin"), seed, perSecond: 10 });
  load.start();
  await awaitWrites(release, load);

  const moveTo = async (tag: string, ...args: string[]): Promise<void> => {
    const after = await rollOut(release, () => release.helm("upgrade", "store", ...args, "--wait"));
    assertTag(tag);
    assert.deepEqual(after.ids, before.ids);
    assert.deepEqual(release.certificate("admin"), certificate);
    await awaitWrites(release, load);
    say(`the release runs quord:${tag}, and has kept its members and certificates`);
  };
  // With --reuse-values, the new templates get none of the new chart's defaults.
  await moveTo(`v${QUORD_VERSION}`, CHART, "--reuse-values");
  await moveTo(LAST.tag, chartOf(LAST.commit), `--set=image.tag=${LAST.tag}`);
  await moveTo(`v${QUORD_VERSION}`, CHART, "--reuse-values", "--set=image.tag=");
  await judge(release, load);

  await release.uninstall();
  for (const kept of ["secrets", "persistentvolumeclaims"])
    await release.server.call("DELETE", `${CORE}/${kept}`);
  await reach(release, () => assert.equal(release.kubelet.volumes.size, 0));
}
