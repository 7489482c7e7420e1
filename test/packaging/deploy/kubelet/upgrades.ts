/** The parts in which Kubernetes replaces all pods, one at a time. */
import assert from "node:assert/strict";
import { say } from "../../../lib/cluster/command.ts";
import { releaseFileOf } from "../../machine/cache.ts";
import { IMAGE, LAST_RELEASE } from "../../machine/release.ts";
import { chartOf } from "../helm.ts";
import { failuresDuring } from "./connections.ts";
import type { Namespace } from "./namespace.ts";
import { rollOut } from "./rollout.ts";
import { certificateOf, changed, install, judge, NAME, settle, UPGRADE } from "./store.ts";

export async function rollingUpgrade(namespace: Namespace): Promise<void> {
  using writer = await install(namespace);
  const upgrade = `${UPGRADE} --wait --set compactionRetention=48h`;
  assert.deepEqual(await roll(namespace, upgrade, IMAGE), []);
  // Members of Bitnami's chart did not come back from this: bitnami/charts#3190.
  assert.deepEqual(await roll(namespace, `kubectl rollout restart statefulset/${NAME}`, IMAGE), []);
  assert.doesNotMatch([...writer.load.failures.keys()].join(), /ECONNREFUSED/);
  assert.doesNotMatch(await namespace.sh("kubectl events"), /FailedPreStopHook/);
  await judge(namespace, writer);
}

/** Between two releases the checkout has the last one's version, so this tag is no version. */
export function lastImage(): Record<string, string> {
  return { "docker.io/library/quord:last": releaseFileOf(LAST_RELEASE, "oci.tar") };
}

/** Goes from the last release's chart and image to the checkout's, back, and forward again. */
export async function upgradeLastRelease(namespace: Namespace): Promise<void> {
  const last = `${chartOf(LAST_RELEASE)} --set image.tag=last`;
  using writer = await install(namespace, last);
  const certificate = await certificateOf(namespace, "admin");
  const imageId = (): Promise<string> =>
    namespace.sh(`kubectl get pod ${NAME}-0 --output jsonpath={..imageID}`);
  const lastId = await imageId();
  assert.deepEqual(await roll(namespace, `${UPGRADE} --wait --set image.tag=`, IMAGE), []);
  assert.notEqual(await imageId(), lastId);
  assert.deepEqual(await roll(namespace, `helm upgrade store ${last} --wait`, "quord:last"), []);
  await roll(namespace, "helm rollback store --wait", IMAGE);
  assert.deepEqual(await certificateOf(namespace, "admin"), certificate);
  await judge(namespace, writer);
}

/** The command must give the same members new pods. Resolves with the errors of new connections. */
async function roll(namespace: Namespace, command: string, image: string): Promise<string[]> {
  const before = await settle(namespace);
  say(command);
  return failuresDuring(namespace, async () => {
    const after = await rollOut(namespace, () => namespace.sh(command));
    assert.deepEqual(changed(before, after), { members: [], pods: [0, 1, 2] });
    for (const member of after) assert.equal(member.image, image);
  });
}
