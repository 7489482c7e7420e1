/**
 * The decisions of a running member. Only the leader changes the members, by its own list, and one
 * change at a time. It repairs and grows the cluster before it shrinks it. No step waits for a
 * replica.
 */
import type { Change, ClusterMember } from "../cluster/index.ts";
import { isSameList, type Line, lineOf, type MemberList, roleIn } from "./list.ts";
import { isMajority } from "./quorum.ts";
import {
  type Answer,
  type Answers,
  answerOf,
  clusterIdsOf,
  hasData,
  hasReplaced,
  leaderAmong,
  servingReports,
} from "./report.ts";
import { type Wait, waits } from "./waits.ts";

/** What a member knows about its cluster. Only a leader uses the three functions. */
export interface ClusterState {
  readonly id: bigint;
  readonly clusterId: bigint;
  /** 0 if none is known. A leader must have just confirmed its lead by a linearizable read. */
  readonly leader: bigint;
  readonly members: readonly ClusterMember[];
  readonly removedIds: readonly bigint[];
  /**
   * Whether the member is connected. True for this member itself, and for each one that has
   * confirmed the lead: so the quorum does not depend on an inactive member.
   */
  readonly isActive: (id: bigint) => boolean;
  /** Whether the member has been inactive for so long that it is not merely starting. */
  readonly isGone: (id: bigint) => boolean;
  /** Whether a learner is active, and has kept up with the log for some time. */
  readonly isCaughtUp: (id: bigint) => boolean;
}

export type MemberStep =
  | { readonly kind: "settled" }
  | { readonly kind: "wait"; readonly wait: Wait }
  /** Propose this change. `why` is for the log. */
  | {
      readonly kind: "change";
      readonly change: Change;
      readonly why: string;
      /** With an addition: the unlisted members, if a majority of the voters confirms the list. */
      readonly leaving?: readonly bigint[];
    }
  /** The leader is not listed, so another voter must lead and remove it. */
  | { readonly kind: "transfer"; readonly to: bigint };

const SETTLED: MemberStep = { kind: "settled" };

/** A line, with the answer at its URL and the member that it stands for, if there is one. */
interface Slot {
  readonly line: Line;
  readonly answer: Answer;
  readonly member: ClusterMember | undefined;
}

/** Whether the cluster is what the list says, so that there is no need to ask anybody. */
export function isSettled(list: MemberList, cluster: ClusterState): boolean {
  const { id: self, leader, members, isActive } = cluster;
  const present = members.filter(({ id }) => leader !== self || isActive(id));
  const ids = list.map((line) => {
    const member = memberAt(line.url, present);
    if (member?.isLearner !== isReplica(line)) return undefined;
    // Members that have swapped their URLs still have all the listed ones.
    return (lineOf(list, member.name) ?? line) === line ? member.id : undefined;
  });
  const isOneToOne = new Set(ids).size === members.length && list.length === members.length;
  return leader !== 0n && isOneToOne && !ids.includes(undefined);
}

/**
 * An alarm of a member that was removed, or that belonged to the cluster of a restored snapshot.
 * The leader clears it, because it would refuse writes for no reason. The id 0 means the whole
 * cluster.
 */
export function staleAlarm<Alarm extends { readonly memberID: bigint }>(
  alarms: readonly Alarm[],
  { id, leader, members }: Pick<ClusterState, "id" | "leader" | "members">,
): Alarm | undefined {
  const ids = new Set([0n, ...members.map((member) => member.id)]);
  return leader === id ? alarms.find(({ memberID }) => !ids.has(memberID)) : undefined;
}

/** The URLs whose answers `reconcile` needs: those of all lines and members. */
export function urlsToAsk(list: MemberList, members: readonly ClusterMember[]): string[] {
  return [...new Set([...list.map(({ url }) => url), ...members.flatMap((one) => one.peerUrls)])];
}

const memberAt = (url: string, members: readonly ClusterMember[]): ClusterMember | undefined =>
  members.find(({ peerUrls }) => peerUrls.includes(url));

const isReplica = (line: Line | undefined): boolean => line?.role === "replica";

const waitFor = (wait: Wait): MemberStep => ({ kind: "wait", wait });

const remove = ({ id }: ClusterMember, why: string): MemberStep => {
  return { kind: "change", change: { kind: "remove", id }, why };
};

/** The next step of a running member. `answers` has its own report under its own URLs. */
export function reconcile(list: MemberList, cluster: ClusterState, answers: Answers): MemberStep {
  if (isSettled(list, cluster)) return SETTLED;
  const all = new Set([cluster.clusterId, ...clusterIdsOf(list, answers)]);
  if (all.size > 1) return waitFor(waits.twoClusters([...all], list, answers));
  if (cluster.leader !== cluster.id) return follow(list, cluster, answers);
  const voters = cluster.members.filter(({ isLearner }) => !isLearner);
  if (!isMajority(voters, ({ id }) => cluster.isActive(id)))
    return waitFor(waits.noQuorum(list, answers));
  const slots = list.map((line) => slotOf(line, answerOf(line, answers), cluster));
  const unlisted = cluster.members.filter(
    (member) => !slots.some((slot) => slot.member === member),
  );
  const voting = slots.filter(({ line }) => !isReplica(line));
  const replicas = slots.filter(({ line }) => isReplica(line));
  const round = { list, cluster, answers, voters, voting, replicas, unlisted };
  return (
    firstOf(slots, (slot) => correctUrl(slot, cluster) ?? repair(slot, cluster)) ??
    firstOf(slots, (slot) => freeUrl(slot, slots)) ??
    dropUnlistedLearner(round) ??
    grow(round) ??
    firstOf(replicas, (slot) => addReplica(slot, round)) ??
    handOver(round) ??
    firstOf(voting, (slot) => waitAt(slot, cluster)) ??
    shrink(round) ??
    firstOf(replicas, (slot) => waitAtReplica(slot, round)) ??
    SETTLED
  );
}

function follow(list: MemberList, cluster: ClusterState, answers: Answers): MemberStep {
  const reports = servingReports(list, answers);
  if (cluster.leader === 0n) return waitFor(waits.noQuorum(list, answers));
  // The leader may keep a learner that a person has added.
  const members = cluster.members.filter(
    (one) => !one.isLearner || roleIn(list, one) === "replica",
  );
  if (isSettled(list, { ...cluster, members })) return SETTLED;
  const report = leaderAmong(reports);
  if (report === undefined) return waitFor(waits.silentLeader(list, answers));
  if (!isSameList(report.list, list)) return waitFor(waits.otherLists([report.name]));
  return waitFor(waits.leader(report.name));
}

/**
 * A line stands for the member that answers at its URL. Without such an answer, it stands for the
 * member that has its URL, or else its name.
 */
function slotOf(line: Line, answer: Answer, { members }: ClusterState): Slot {
  // A process that stands by may have a copy of another member's data.
  const answeredId = "id" in answer && answer.state !== "standby" ? answer.id : undefined;
  const member =
    members.find(({ id }) => id === answeredId) ??
    memberAt(line.url, members) ??
    members.find(({ name }) => name === line.name);
  return { line, answer, member };
}

/** Whether the member of a line has itself answered at the line's URL, as a running member. */
const hasAnswered = ({ answer, member }: Slot): boolean =>
  answer.state === "member" && answer.id === member?.id;

/** Whether a member's own file makes it a replica. The leader's may be stale or half written. */
const claimsReplica = ({ line, answer }: Slot): boolean =>
  answer.state === "member" && isReplica(lineOf(answer.list, line.name));

/** Gives a member the URL at which it answers, unless a member has that URL already. */
function correctUrl(slot: Slot, { members }: ClusterState): MemberStep | undefined {
  const { line, member } = slot;
  if (!hasAnswered(slot) || memberAt(line.url, members) !== undefined) return undefined;
  const change: Change = { kind: "update", id: member!.id, peerUrls: [line.url] };
  return { kind: "change", change, why: `${line.name} has a new URL` };
}

/**
 * No two members may have one stored URL, so members that have swapped theirs block each other. One
 * of them first gets its new URL with a zero before the port, which is the same address.
 */
function freeUrl(slot: Slot, slots: readonly Slot[]): MemberStep | undefined {
  const { line, member } = slot;
  const needsItsUrl = (other: Slot): boolean =>
    hasAnswered(other) && other.member !== member && member!.peerUrls.includes(other.line.url);
  if (!hasAnswered(slot) || !slots.some(needsItsUrl)) return undefined;
  const peerUrls = [line.url.replace(/:(\d+)$/, ":0$1")];
  const change: Change = { kind: "update", id: member!.id, peerUrls };
  return { kind: "change", change, why: `another member has the old URL of ${line.name}` };
}

/** Removes the id of a line whose data is lost or damaged, or promotes its learner. */
function repair(slot: Slot, cluster: ClusterState): MemberStep | undefined {
  const { line, answer, member } = slot;
  if (member === undefined) return undefined;
  const { id, isLearner } = member;
  // While the old id is active, its data is not lost: two processes have one name.
  if (answer.state === "empty" && answer.id !== id && !cluster.isActive(id))
    return remove(member, `${line.name} has lost its data`);
  if (answer.state === "damaged" && answer.wantsReplacement && !cluster.isActive(id))
    return remove(member, `${line.name} has damaged data`);
  if (isReplica(line) || claimsReplica(slot)) return undefined;
  // A learner that has lost its power stays active for seconds, and caught up if nobody writes.
  if (!isLearner || !cluster.isCaughtUp(id) || !hasAnswered(slot)) return undefined;
  // It may have the log, and yet be applying it. The next step could remove the voters that serve.
  if (answer.state === "member" && answer.isStarting) return undefined;
  return { kind: "change", change: { kind: "promote", id }, why: `${line.name} has caught up` };
}

interface Round {
  readonly list: MemberList;
  readonly cluster: ClusterState;
  readonly answers: Answers;
  readonly voters: readonly ClusterMember[];
  /** The slots of the lines that should vote, and of those that should not. */
  readonly voting: readonly Slot[];
  readonly replicas: readonly Slot[];
  /** The members for which no line stands. */
  readonly unlisted: readonly ClusterMember[];
}

/** An unlisted learner without a members file was added by a person, and stays until it is gone. */
function dropUnlistedLearner(round: Round): MemberStep | undefined {
  const isLeaving = (member: ClusterMember): boolean =>
    member.isLearner && (round.cluster.isGone(member.id) || listOf(member, round) !== undefined);
  return dropLearner(round.unlisted.find(isLeaving), "the learner is not listed", round);
}

/** It takes a majority with the leader's list, because a wrong file may have lost a replica. */
function dropLearner(
  learner: ClusterMember | undefined,
  why: string,
  round: Round,
): MemberStep | undefined {
  const isConfirmed = majorityAgrees(round);
  return learner !== undefined && isConfirmed ? remove(learner, why) : undefined;
}

/** Adds the future voters as learners, one at a time. One that is gone gives way to the next. */
function grow(round: Round): MemberStep | undefined {
  const { cluster, voting } = round;
  const addition = firstOf(voting, (slot) => add(slot, round));
  const learners = voting.flatMap((slot) =>
    slot.member?.isLearner && !claimsReplica(slot) ? slot.member : [],
  );
  if (addition === undefined || learners.length === 0) return addition;
  const gone = learners.find(({ id }) => cluster.isGone(id));
  return dropLearner(gone, "the learner is gone", round);
}

/** A release that cannot read the word keeps its old list, and as a leader could remove a replica. */
function addReplica(slot: Slot, round: Round): MemberStep | undefined {
  return unawareOf(slot.line, round).length === 0 ? add(slot, round) : undefined;
}

/** The voters that have reported a list in which this line is not a replica's. */
function unawareOf({ name }: Line, round: Round): ClusterMember[] {
  return round.voters.filter((voter) => {
    const list = listOf(voter, round);
    return list !== undefined && !isReplica(lineOf(list, name));
  });
}

/** Adds an empty process as a learner, however many learners there are. */
function add({ line, answer, member }: Slot, round: Round): MemberStep | undefined {
  const { cluster, unlisted } = round;
  if (member !== undefined || answer.state !== "empty") return undefined;
  const { id } = answer;
  if (cluster.removedIds.includes(id)) return undefined;
  const learner = { id, peerUrls: [line.url], isLearner: true, name: "", clientUrls: [] };
  const learnersMax = cluster.members.filter(({ isLearner }) => isLearner).length + 1;
  const change: Change = { kind: "add", id, member: learner, learnersMax };
  const leaving = majorityAgrees(round) ? unlisted.map((one) => one.id) : [];
  return { kind: "change", change, why: `${line.name} is listed and empty`, leaving };
}

/**
 * An unlisted leader gives the lead to a listed voter that has its list. It does so before it waits
 * for anybody, because a removed member that is listed again waits for a listed leader.
 */
function handOver(round: Round): MemberStep | undefined {
  const { cluster, voting, unlisted } = round;
  if (!unlisted.some(({ id }) => id === cluster.id)) return undefined;
  const plain = voting.filter(({ line }) => line.role === undefined);
  return firstOf([...plain, ...voting], ({ member }): MemberStep | undefined =>
    member?.isLearner === false && agrees(member, round)
      ? { kind: "transfer", to: member.id }
      : undefined,
  );
}

/** What the leader waits for, unless the line stands for an active member in its role. */
function waitAt(slot: Slot, cluster: ClusterState): MemberStep | undefined {
  const { line, answer, member } = slot;
  if (hasReplaced(answer, cluster.clusterId)) return waitFor(waits.replicaTookOver(line.name));
  if (hasData(answer) && answer.clusterId !== cluster.clusterId)
    return waitFor(waits.leftOver(line.name, answer));
  const isActive = member !== undefined && cluster.isActive(member.id);
  if (isActive && answer.state === "empty" && answer.id !== member.id)
    return waitFor(waits.nameInUse(line.name));
  const lacksVote = member?.isLearner === true && !isReplica(line);
  if (isActive && lacksVote && hasAnswered(slot))
    return waitFor(
      claimsReplica(slot) ? waits.otherLists([line.name]) : waits.catchingUp(line.name),
    );
  return isActive && !lacksVote && member.peerUrls.includes(line.url)
    ? undefined
    : waitFor(waits.member(line, answer));
}

function waitAtReplica(slot: Slot, round: Round): MemberStep | undefined {
  const { line, member } = slot;
  if (member?.isLearner === false) return waitFor(waits.voterAsReplica(line.name));
  const unaware = member === undefined ? unawareOf(line, round) : [];
  if (unaware.length > 0) return waitFor(waits.unknownReplica(line.name, namesOf(unaware)));
  return waitAt(slot, round.cluster);
}

/**
 * Removes one unlisted voter. All listed voters and a majority of the voters must have the
 * leader's list, so one stale or half-written file removes nobody. Voters that do not confirm the
 * list go first, so the majority that has confirmed it stays a quorum.
 */
function shrink(round: Round): MemberStep | undefined {
  const { voters, unlisted } = round;
  const leaving = voters.filter((voter) => unlisted.includes(voter));
  if (leaving.length === 0) return undefined;
  const confirms = (member: ClusterMember): boolean => agrees(member, round);
  const staying = voters.filter((voter) => !leaving.includes(voter));
  if (!staying.every(confirms) || !isMajority(voters, confirms)) {
    const missing = (staying.every(confirms) ? leaving : staying).filter((one) => !confirms(one));
    return waitFor(waits.agreement(namesOf(leaving), namesOf(missing)));
  }
  // The leader is not among them, or it would have handed over to one that stays.
  const next = leaving.find((one) => !confirms(one)) ?? leaving[0]!;
  return remove(next, `${namesOf([next]).join()} is not listed`);
}

/** Whether a majority of the voters has the leader's list, which by itself may be stale. */
function majorityAgrees(round: Round): boolean {
  return isMajority(round.voters, (voter) => agrees(voter, round));
}

/** Whether a member is active, and has reported the leader's list in this round. */
function agrees(member: ClusterMember, round: Round): boolean {
  return round.cluster.isActive(member.id) && isSameList(listOf(member, round) ?? [], round.list);
}

/** The list that this very member has reported in this round. */
function listOf(member: ClusterMember, { answers, cluster }: Round): MemberList | undefined {
  return firstOf(member.peerUrls, (url) => {
    const answer = answers.get(url);
    if (answer?.state !== "member") return undefined;
    return answer.id === member.id && answer.clusterId === cluster.clusterId
      ? answer.list
      : undefined;
  });
}

const namesOf = (members: readonly ClusterMember[]): string[] =>
  members.map(({ name, peerUrls }) => name || peerUrls.join());

function firstOf<T, R>(all: readonly T[], find: (one: T) => R | undefined): R | undefined {
  return all.map(find).find((found) => found !== undefined);
}
