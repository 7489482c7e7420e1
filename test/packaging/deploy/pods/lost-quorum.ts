/** The last events: two of three pods lose their volumes, and together they are a majority. */
import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../../lib/binaries.ts";
import { say } from "../../../lib/cluster/command.ts";
import { hashAt, membersAt, reach, type Settled, settle, situationOf } from "./checks.ts";
import type { MemberPod, Release } from "./release.ts";

/** How often the pods must have looked up their peer before "nothing happens" counts as seen. */
const LOOK_UPS = 10;

/** `revision` is one that all members have, and none has compacted. */
export async function loseQuorum(
  release: Release,
  before: Settled,
  revision: number,
): Promise<void> {
  const kept = before.leader;
  const lost = [0, 1, 2].filter((ordinal) => ordinal !== kept);
  const dataOf = (pod: MemberPod): Promise<unknown> =>
    reach(release, () => Promise.all([hashAt(pod, revision), membersAt(pod)]));
  const third = release.pod(kept);
  const data = await dataOf(third);
  const oldVolume = release.volumes.get(lost[0]!)!;
  await loseVolumes(release, lost);

  await assertWaiting(release, lost, { reason: "no-quorum", host: third.host });
  assert.deepEqual(await dataOf(third), data, "the third member has changed");
  say("two of three volumes lost: nothing is founded, and the third has its keys and members");

  await release.delete(kept, "stopped");
  await assertWaiting(release, lost, { reason: "founders", host: third.host });
  say("the third is down, too: nothing is founded");

  // The third is needed for the quorum, so this shows that its volume still has its id and its log.
  await release.delete(lost[0]!, "stopped");
  release.volumes.set(lost[0]!, oldVolume);
  await Promise.all([release.create(kept), release.create(lost[0]!)]);
  const { ids } = await settle(release);
  assert.deepEqual(ids.toSpliced(lost[1]!, 1), before.ids.toSpliced(lost[1]!, 1));
  say("one old volume is back: the same cluster has three voters again");
}

/** No volume comes back, and a person runs the upgrades of docs/guides/kubernetes.md. */
export async function recoverQuorum(release: Release): Promise<void> {
  const before = await settle(release);
  await loseVolumes(release, [0, 2]);
  await assertWaiting(release, [0, 2], { reason: "no-quorum", host: release.pod(1).host });
  const guide = readFileSync(join(ROOT, "docs/guides/kubernetes.md"), "utf8");
  const recovery = { survivor: "", force: false };
  for (const [line] of guide.matchAll(/^helm upgrade .* --set recovery\..*/gm)) {
    for (const [, key, text] of line.matchAll(/--set recovery\.(\w+)=(\S*)/g))
      Object.assign(recovery, { [key!]: key === "force" ? text === "true" : text });
    await release.upgrade({ ...release.values, recovery: { ...recovery } });
  }
  const { ids } = await settle(release);
  assert.deepEqual(
    ids.map((id) => before.ids.includes(id)),
    [false, true, false],
  );
  say("two of three volumes lost for good: the guide's upgrades bring three voters back");
}

async function loseVolumes(release: Release, lost: readonly number[]): Promise<void> {
  await Promise.all(lost.map((ordinal) => release.delete(ordinal, "killed")));
  for (const ordinal of lost) release.volumes.delete(ordinal);
  await Promise.all(lost.map((ordinal) => release.create(ordinal)));
}

/** The empty pods must be live and not ready, say why, and have begun no log. */
async function assertWaiting(
  release: Release,
  empty: readonly number[],
  { reason, host }: { readonly reason: string; readonly host: string },
): Promise<void> {
  const { network, volumes } = release;
  const areWaiting = async (): Promise<void> => {
    for (const pod of empty.map((ordinal) => release.pod(ordinal))) {
      const { state, waiting } = await situationOf(pod);
      assert.deepEqual({ state, reason: waiting?.reason }, { state: "empty", reason });
      assert.ok(await pod.passes(pod.spec.containers[0].livenessProbe), `${pod.name} is not live`);
      assert.ok(!pod.isReady, `${pod.name} is ready`);
    }
  };
  await reach(release, areWaiting);
  const enough = network.lookUpsOf(host) + LOOK_UPS;
  await reach(release, () => assert.ok(network.lookUpsOf(host) >= enough, "the pods ask no more"));
  await reach(release, areWaiting);
  for (const ordinal of empty)
    assert.deepEqual(globSync("**/*.wal", { cwd: volumes.get(ordinal)! }), []);
}
