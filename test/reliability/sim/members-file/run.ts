/** One seed: a start, a time of faults under writes, and the wait for the voters to be the list. */
import { type ClusterMember, idToHex } from "../../../../src/state/cluster/index.ts";
import { type Line, lineOf, votingLines } from "../../../../src/state/member-list/index.ts";
import { Violation, World } from "../backup/world.ts";
import {
  ALL_FAULTS,
  destroy,
  type Fault,
  FAULT_MS_MAX,
  FAULTS,
  firstLines,
  withRole,
  withRoles,
} from "./faults.ts";
import { ALL_WERE_EMPTY, Inherent, Judge } from "./judge.ts";
import { isMistake, makeMistake } from "./mistakes.ts";
import { isOperation, OPERATIONS } from "./operations.ts";
import { Pod, type Site } from "./pod.ts";
import { expectReasons, hasSecondFounding, settleTakeover } from "./progress.ts";
import type { Server } from "./server.ts";

const FAULTS_MS = 40_000;
/** The time for the cluster to become the list, once nothing fails any more. */
const HEALING_MS = 60_000;
/** A follower that has handed over during the faults may pause for some minutes. */
const HAND_OVER_MS = 400_000;
const WRITE_MS = 1500;
const DESTRUCTIVE: readonly Fault[] = ["wipe", "lose-log", "rename", "damage"];

export interface Result {
  readonly faults: readonly Fault[];
  /** "healed", or the inherent limit that the run has met; undefined after a violation. */
  readonly end: string | undefined;
  readonly violation: string | undefined;
  readonly lines: readonly string[];
}

/** Without `given`, the seed picks about a third of the kinds of faults. */
export async function simulate(seed: number, given?: readonly Fault[]): Promise<Result> {
  const world = new World(seed);
  const faults = given ?? ALL_FAULTS.filter(() => world.random.oneIn(3));
  const site: Site = {
    world,
    judge: new Judge(world, () => site.pods),
    pods: [],
    list: firstLines(world.pick([1, 2, 3, 3, 3, 4, 5])!),
    witness: {},
    crashesAtWrites: false,
    namesFlap: false,
    earlyReader: world.random.oneIn(2) ? "a" : "b",
  };
  if (faults.includes("roles")) site.list = withRoles(site.list, world);
  site.judge.noteRoles(site.list);
  const result = { faults, end: undefined, violation: undefined, lines: world.lines };
  try {
    begin(site, { isAdopting: faults.includes("toggle-file") && world.random.oneIn(2) });
    await injectFaults(
      site,
      faults.filter((fault) => !isMistake(fault) && !isOperation(fault)),
    );
    await heal(site);
    const last = world.pick(faults.filter((fault) => isMistake(fault) || isOperation(fault)));
    if (last !== undefined && votingLines(site.list).length >= 3) {
      // Timers of earlier faults must not end a partition or start a pod meanwhile.
      await world.runUntil(world.nowMs + FAULT_MS_MAX);
      site.judge.mayLoseQuorum = false;
      await (isMistake(last) ? makeMistake(site, last) : OPERATIONS[last](site));
      await heal(site);
    }
    await expectPlainLeader(site);
    return { ...result, end: "healed" };
  } catch (error) {
    if (error instanceof Inherent) return { ...result, end: error.message };
    const text = error instanceof Violation ? error.message : (error as Error).stack;
    return { ...result, violation: text };
  }
}

/** The pods begin empty, or as members of a cluster that was founded without the file. */
function begin(site: Site, { isAdopting }: { readonly isAdopting: boolean }): void {
  const { world, judge, list } = site;
  const members = votingLines(list).map(({ name, url }): ClusterMember => {
    return { id: judge.drawId(), name, peerUrls: [url], clientUrls: [], isLearner: false };
  });
  for (const [at, line] of list.entries()) {
    const pod = new Pod(site, line);
    site.pods.push(pod);
    pod.startIn(world.between(1, 2000));
    if (!isAdopting || line.role === "replica") continue;
    const ids = { memberId: members[at]!.id, clusterId: 1n };
    const start = { ids, members, isFounder: true, hasServed: false };
    const claim = { id: ids.memberId, founders: [], start, isUsed: true };
    pod.disk = { claim, log: { ...ids } };
    pod.getsFile = false;
  }
  const hasWitness = world.random.oneIn(3);
  const namesId = hasWitness && world.random.oneIn(2);
  const write = (): void => {
    world.pick(site.pods)?.server?.write(`write ${world.nowMs}`);
    if (hasWitness && judge.clusterId !== undefined)
      site.witness = namesId ? { expectedClusterId: judge.clusterId } : { isExisting: true };
    world.after(world.between(1, WRITE_MS), write);
  };
  write();
}

/** Faults come in bursts. In half of the runs, the first burst hits the founding. */
async function injectFaults(site: Site, faults: readonly (keyof typeof FAULTS)[]): Promise<void> {
  const { world } = site;
  if (world.random.oneIn(2)) await world.runUntil(7000);
  while (world.nowMs < FAULTS_MS) {
    const [fault, pod] = [world.pick(faults), pickVictim(site)];
    const isDestructive = DESTRUCTIVE.some((one) => one === fault);
    // Most runs keep a quorum of disks, because only those show that the cluster heals.
    const isWanted = !isDestructive || canSpare(site, pod) || world.random.oneIn(8);
    if (fault !== undefined && isWanted) FAULTS[fault](pod);
    await world.runUntil(world.nowMs + world.between(1, world.random.oneIn(4) ? 12_000 : 1500));
  }
}

/** A member is a learner only for a moment, so a learner is preferred. */
function pickVictim(site: Site): Pod {
  const { world, judge, pods } = site;
  const learners = judge.members.filter(({ isLearner }) => isLearner).map(({ id }) => id);
  const [learner] = podsOf(site, learners);
  return learner !== undefined && world.random.oneIn(2) ? learner : world.pick(pods)!;
}

const votersOf = (members: readonly ClusterMember[]): bigint[] =>
  members.filter(({ isLearner }) => !isLearner).map(({ id }) => id);

/** The pods that have the sound log of one of these members. */
const podsOf = ({ pods }: Site, ids: readonly bigint[]): Pod[] =>
  pods.filter(
    ({ disk }) => disk.log !== undefined && !disk.damage && ids.includes(disk.log.memberId),
  );

function canSpare(site: Site, pod: Pod): boolean {
  const voters = votersOf(site.judge.members);
  const left = podsOf(site, voters).filter((other) => other !== pod);
  return voters.length === 0 || 2 * left.length > voters.length;
}

/** Ends all faults. Of two processes with one name, the one that is not a member is stopped. */
async function heal(site: Site): Promise<void> {
  const { world, judge } = site;
  world.note("the faults end");
  site.crashesAtWrites = false;
  const memberPods = podsOf(
    site,
    judge.members.map(({ id }) => id),
  );
  for (const pod of site.pods.filter((one) => !memberPods.includes(one)).concat(memberPods))
    if (site.pods.some((other) => other !== pod && other.name === pod.name)) destroy(pod);
  for (const pod of site.pods) {
    if (!pod.getsFile) pod.kill();
    Object.assign(pod, { getsFile: true, side: 0, askMsMax: 20, list: site.list });
    Object.assign(pod, { isDiskFull: false, repairedAtMs: undefined });
    pod.staleNames.clear();
    pod.startIn(world.between(1, 1000));
  }
  judge.noteContacts();
  await settleTakeover(site);
  if (await becomesList(site)) return;
  if (needsUnlisted(site)) {
    world.note("the unlisted pods are needed");
    for (const pod of site.pods) Object.assign(pod, { isHeld: false }).startIn(1);
    if (await becomesList(site)) return;
  }
  expectReasons(site);
  const limit = inherentLimit(site);
  if (limit !== undefined) throw new Inherent(limit);
  const states = site.pods.map(({ name, lastNote }) => `${name} ${lastNote}`).join("\n    ");
  throw new Violation(
    `the voters [${votersOf(judge.members).map(idToHex)}] are not the list:\n    ${states}`,
  );
}

/** Waits until the listed pods are the only members, are ready, and have all that was applied. */
async function becomesList(site: Site): Promise<boolean> {
  const { world, judge } = site;
  const [endMs, index] = [world.nowMs + HEALING_MS, judge.entries.length];
  const isInPlace = ({ name, url, role }: Line): boolean => {
    const server = site.pods.find((pod) => pod.name === name)?.server;
    const member = judge.members.find(({ id }) => id === server?.id);
    return (
      member?.isLearner === (role === "replica") &&
      member.peerUrls[0] === url &&
      server!.appliedIndex > index &&
      server!.alarms.size === 0 &&
      server!.pod.process!.isReady
    );
  };
  const hasLeft = ({ name, server }: Pod): boolean =>
    server === undefined || site.list.some((line) => line.name === name);
  while (world.nowMs < endMs) {
    await world.runUntil(world.nowMs + 1000);
    correctRoles(site);
    const isList = judge.members.length === site.list.length && site.list.every(isInPlace);
    if (isList && site.pods.every(hasLeft)) return true;
  }
  return false;
}

/** The operator takes the word "replica" off the line of a voter, as the leader advises. */
function correctRoles(site: Site): void {
  const voters = podsOf(site, votersOf(site.judge.members));
  const isWrong = ({ name, role }: Line): boolean =>
    role === "replica" && voters.some((pod) => pod.name === name);
  if (!site.list.some(isWrong)) return;
  site.list = site.list.map((line) => (isWrong(line) ? withRole(line, undefined) : line));
  for (const pod of site.pods) pod.list = site.list;
}

async function expectPlainLeader({ world, pods, list }: Site): Promise<void> {
  const endMs = world.nowMs + HAND_OVER_MS;
  while (!pods.some(({ name, server }) => server?.isLeader && !lineOf(list, name)?.role)) {
    if (world.nowMs > endMs) throw new Violation("no plain voter leads");
    await world.runUntil(world.nowMs + 1000);
  }
}

/** Whether there is no leader, or the listed voters are too few to remove the others. */
function needsUnlisted(site: Site): boolean {
  const voters = votersOf(site.judge.members);
  const running = podsOf(site, voters).filter(({ isRunning }) => isRunning);
  return 2 * running.length <= voters.length || !site.pods.some(({ server }) => server?.isLeader);
}

/** Why no program could make the voters the list without a guess; undefined if one could. */
function inherentLimit(site: Site): string | undefined {
  const { judge, pods, list } = site;
  const clusters = new Set(pods.flatMap(({ disk }) => disk.log?.clusterId ?? []));
  if (clusters.size === 0 && judge.clusterId === undefined) return undefined;
  if (hasSecondFounding(site)) return ALL_WERE_EMPTY;
  const servers = pods.flatMap(({ server }) => server ?? []);
  if (clusters.size > 1 || !servers.some((one) => canWin(one, servers))) {
    const isFounding = clusters.size > 1 || judge.clusterId === undefined;
    const limit = isFounding ? "a founding was abandoned" : "a quorum of disks was lost";
    // A list that has lost names can have begun a second founding, and then have changed again.
    const isExplained = judge.mayLoseQuorum || (clusters.size > 1 && judge.doubted.size > 0);
    return isExplained ? limit : undefined;
  }
  const voters = podsOf(site, votersOf(judge.members));
  const isListed = ({ name }: Pod): boolean => list.some((line) => line.name === name);
  return voters.some(isListed) ? undefined : "the list named no voter with data";
}

/** Whether a majority of those whom a member takes for the voters could elect it. */
function canWin(candidate: Server, all: readonly Server[]): boolean {
  const rank = ({ wal: { storage } }: Server): number =>
    storage.term(storage.lastIndex)! * 1e6 + storage.lastIndex;
  const voters = votersOf(candidate.members.allKnown());
  const votes = all.filter((one) => voters.includes(one.id) && rank(one) <= rank(candidate));
  return voters.includes(candidate.id) && 2 * votes.length > voters.length;
}
