/** What must hold after each event. The checks only read: none of them changes the cluster. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { Cluster, Maintenance } from "../../../lib/api.ts";
import { type MemberPod, ordinals, type Release, WAIT_MS_MAX } from "./release.ts";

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

const soon = (): { deadline: number } => ({ deadline: Date.now() + CALL_MS });

/**
 * Repeats an attempt until it succeeds, and rejects with its last error if it never does. Rejects
 * at once if there is a second cluster, or if a container has ended by itself.
 */
export async function reach<T>(release: Release, attempt: () => Promise<T> | T): Promise<T> {
  for (const end = performance.now() + WAIT_MS_MAX; ; await sleep(PAUSE_MS)) {
    assertSound(release);
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > end) throw error;
    }
  }
}

export function assertSound({ journal, pods }: Release): void {
  const ids = [...journal.clusterIds];
  assert.ok(ids.length <= 1, `there is a second cluster: ${ids.join(", ")}`);
  for (const { name, exits } of pods.values())
    assert.ok(exits.length === 0, `the container of ${name} has ended: ${exits.join(", ")}`);
}

/** The members as this pod has applied them, by name. */
export async function membersAt(pod: MemberPod): Promise<Member[]> {
  const { members } = await pod.client.call(Cluster.method.memberList, {}, soon());
  return members
    .map(({ ID: id, name, peerURLs, isLearner }) => {
      return { id, name, line: `${name}=${peerURLs.join()}`, isLearner };
    })
    .sort((a, b) => a.line.localeCompare(b.line));
}

export async function situationOf(pod: MemberPod): Promise<Situation> {
  const { status, body } = await pod.page("metrics", "/members-file", CALL_MS);
  assert.ok(status === 200, `${pod.name} answers ${status}: ${body}`);
  return JSON.parse(body) as Situation;
}

/** The hash of a pod's history up to a revision, with the revision of its last compaction. */
export async function hashAt(pod: MemberPod, revision: number): Promise<string> {
  const request = { revision: BigInt(revision) };
  const answer = await pod.client.call(Maintenance.method.hashKV, request, soon());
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
    const { list } = release.chart;
    for (const [ordinal, pod] of release.pods) {
      const isListed = ordinal < list.length;
      assert.ok(pod.isReady === isListed, `${pod.name} is ${pod.isReady ? "" : "not "}ready`);
    }
    const pods = ordinals(list.length).map((ordinal) => release.pod(ordinal));
    const [first, ...others] = await Promise.all(pods.map((pod) => viewOf(pod, release)));
    for (const other of others) assert.deepEqual(other, first);
    return first!;
  });
}

async function viewOf(pod: MemberPod, { chart, journal }: Release): Promise<Settled> {
  const { header, leader } = await pod.client.call(Maintenance.method.status, {}, soon());
  journal.clusterIds.add(header!.clusterId.toString(16));
  const members = await membersAt(pod);
  const lines = members.map(({ line, isLearner }) => (isLearner ? `learner ${line}` : line));
  assert.deepEqual(lines, chart.list, `${pod.name} has the members ${lines.join(", ")}`);
  const ids = members.map(({ id }) => id);
  const own = members.find(({ name }) => name === pod.name);
  assert.equal(header!.memberId, own?.id, `${pod.name} is not the member of its name`);
  assert.ok(ids.includes(leader), `${pod.name} knows no leader`);
  return { ids, leader: ids.indexOf(leader) };
}
