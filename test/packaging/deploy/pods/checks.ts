/** What must hold after each event. The checks only read: none of them changes the cluster. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { Cluster, Maintenance } from "../../../lib/api.ts";
import { say } from "../../../lib/cluster/command.ts";
import type { Load } from "../../../lib/cluster/load.ts";
import { checkHistory, type History, type Operation } from "../../../lib/history/index.ts";
import type { Pod } from "../stand-in/pod.ts";
import { ordinals, type Release, WAIT_MS_MAX } from "./release.ts";

const CALL_MS = 10_000;
const PAUSE_MS = 100;

export interface Member {
  readonly id: bigint;
  readonly name: string;
  /** The member as a line of the members file. */
  readonly line: string;
  readonly isLearner: boolean;
}

/** The page `/members-file`. */
interface Situation {
  readonly state: string;
  readonly waiting?: { readonly reason: string };
}

export const soon = (): { deadline: number } => ({ deadline: Date.now() + CALL_MS });

/**
 * Repeats an attempt until it succeeds, and rejects with its last error if it never does. Rejects
 * at once if there is a second cluster, or if a member's container has ended by itself.
 */
export async function reach<T>(release: Release, attempt: () => Promise<T> | T): Promise<T> {
  let reason = "";
  for (const end = performance.now() + WAIT_MS_MAX; ; await sleep(PAUSE_MS)) {
    assertSound(release);
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > end) throw error;
      if (String(error) !== reason) release.journal.add("waiting", String(error));
      reason = String(error);
    }
  }
}

function assertSound({ journal, kubelet, pods }: Release): void {
  assert.ifError(kubelet.errors[0]);
  const ids = [...journal.clusterIds];
  assert.ok(ids.length <= 1, `there is a second cluster: ${ids.join(", ")}`);
  for (const { name, exits } of pods.values())
    assert.ok(exits.length === 0, `the container of ${name} has ended: ${exits.join(", ")}`);
}

/** The members as this pod has applied them, by name. */
export async function membersAt(release: Release, pod: Pod): Promise<Member[]> {
  const { members } = await release.client(pod).call(Cluster.method.memberList, {}, soon());
  return members
    .map(({ ID: id, name, peerURLs, isLearner }) => {
      return { id, name, line: `${name}=${peerURLs.join()}`, isLearner };
    })
    .sort((a, b) => a.line.localeCompare(b.line));
}

export async function situationOf(pod: Pod): Promise<Situation> {
  const { status, body } = await pod.page("metrics", "/members-file", CALL_MS);
  assert.ok(status === 200, `${pod.name} answers ${status}: ${body}`);
  return JSON.parse(body) as Situation;
}

/** The hash of a pod's history up to a revision, with the revision of its last compaction. */
export async function hashAt(release: Release, pod: Pod, revision: number): Promise<string> {
  const request = { revision: BigInt(revision) };
  const answer = await release.client(pod).call(Maintenance.method.hashKV, request, soon());
  return `${answer.hash}/${answer.compactRevision}`;
}

/** A cluster that is what its list says. */
export interface Settled {
  /** The member ids, by ordinal. */
  readonly ids: readonly bigint[];
  /** The ordinal of the leader. */
  readonly leader: number;
}

/** Waits until exactly the listed pods are ready, and all of them say that they are the voters. */
export function settle(release: Release): Promise<Settled> {
  return reach(release, async () => {
    const { list } = release;
    for (const [ordinal, pod] of release.pods) {
      const isListed = ordinal < list.length;
      const isRight = pod.isServing === isListed && release.isReady(pod) === isListed;
      assert.ok(isRight, `${pod.name} is ${isListed ? "not " : ""}ready`);
    }
    const pods = ordinals(list.length).map((ordinal) => release.pod(ordinal));
    assert.ok(await release.isRolledOut(), "the controller has not finished");
    const [first, ...others] = await Promise.all(pods.map((pod) => viewOf(pod, release)));
    for (const other of others) assert.deepEqual(other, first);
    assert.ok(!pods.some(({ isStopping }) => isStopping), "a pod is being stopped");
    return first!;
  });
}

async function viewOf(pod: Pod, release: Release): Promise<Settled> {
  const { header, leader } = await release.client(pod).call(Maintenance.method.status, {}, soon());
  release.journal.clusterIds.add(header!.clusterId.toString(16));
  const members = await membersAt(release, pod);
  const lines = members.map(({ line, isLearner }) => (isLearner ? `learner ${line}` : line));
  assert.deepEqual(lines, release.list, `${pod.name} has the members ${lines.join(", ")}`);
  const ids = members.map(({ id }) => id);
  const own = members.find(({ name }) => name === pod.name);
  assert.equal(header!.memberId, own?.id, `${pod.name} is not the member of its name`);
  assert.ok(ids.includes(leader), `${pod.name} knows no leader`);
  return { ids, leader: ids.indexOf(leader) };
}

/**
 * Runs a command, and waits for the pods. Meanwhile, no two members may be down at once. A member
 * is down from the stop of its pod until the next one is first ready.
 */
export async function rollOut(release: Release, command: () => Promise<unknown>): Promise<Settled> {
  const size = (await settle(release)).ids.length;
  let fewest = size;
  const timer = setInterval(() => {
    fewest = Math.min(fewest, [...release.pods.values()].filter((pod) => pod.hasBeenReady).length);
  }, PAUSE_MS);
  try {
    await command();
    const settled = await settle(release);
    assert.ok(fewest >= size - 1, `only ${fewest} of ${size} members were up during the upgrade`);
    return settled;
  } finally {
    clearInterval(timer);
  }
}

export function awaitWrites(release: Release, { acknowledgedAt }: Load, count = 5): Promise<void> {
  const enough = acknowledgedAt.length + count;
  return reach(release, () => assert.ok(acknowledgedAt.length >= enough, "writes have stopped"));
}

export function assertEqualHashes(release: Release, revision: number): Promise<void> {
  return reach(release, async () => {
    const hashes = await Promise.all(
      [...release.pods.values()].map((pod) => hashAt(release, pod, revision)),
    );
    assert.ok(new Set(hashes).size === 1, `the hashes differ: ${hashes.join(", ")}`);
  });
}

export function assertHistory(history: History): void {
  const violations = checkHistory(history);
  assert.ok(violations.length === 0, violations.join("\n"));
  const answered = history.operations.filter(({ answer }) => answer !== undefined).length;
  say(`${history.operations.length} calls, ${answered} answered; their history has no violation`);
}

/**
 * The history up to the last revision that a watch of all keys has received. The members were
 * killed before they had sent the later ones, so calls at those count as unanswered.
 */
export function watchedPartOf({ operations, watches }: Load): History {
  const ends = watches
    .filter(({ key }) => key === "")
    .map(({ messages }) => messages.flatMap(({ changes }) => changes).at(-1)!.revision);
  const last = Math.max(...ends);
  const cut = ({ answer, ...call }: Operation): Operation =>
    answer !== undefined && answer.revision <= last ? { ...call, answer } : call;
  return {
    operations: operations.map(cut),
    watches: watches.map((watch) => {
      const messages = watch.messages.filter(({ changes }) =>
        changes.every(({ revision }) => revision <= last),
      );
      return Object.assign({}, watch, { messages });
    }),
  };
}

/** Stops the load, and checks its history and the members' hashes. */
export async function judge(release: Release, load: Load): Promise<void> {
  await load.stop();
  assert.deepEqual(load.late, []);
  assertHistory(load);
  await assertEqualHashes(release, load.revision);
}
