/**
 * The decisions of a process that is not a member: it has no data, or it was removed.
 *
 * An empty process draws a random id and stores it. The id is its proof: the leader adds exactly
 * this id, and a process that has lost its disk can never come back with it.
 *
 * Founding takes two phases. Each process first promises one set of founders, which it stores with
 * its id. It founds when it sees that all have promised the same set. An id promises only once, so
 * two clusters never share a founder, even if two processes answer to one name. A process that has
 * to take its promise back draws a new id.
 */
import { type ClusterMember, idToHex, membersToJson } from "../cluster/index.ts";
import {
  hasLine,
  isSameList,
  type Line,
  lineOf,
  type MemberList,
  standsFor,
  votingLines,
} from "./list.ts";
import { type Answers, answerOf, clusterIdsOf, leaderAmong, servingReports } from "./report.ts";
import { type Wait, waits } from "./waits.ts";

/** What an empty process has stored. It reports nothing that it has not stored. */
export interface Claim {
  readonly id: bigint;
  /** The founders that it has promised; none if it has not promised. */
  readonly founders: readonly ClusterMember[];
}

/** What a process knows after one round of questions. `answers` includes its own report. */
export interface Survey {
  readonly name: string;
  readonly list: MemberList;
  readonly answers: Answers;
}

/** What the flags say about a cluster that has existed. With either, a process founds none. */
export interface Witness {
  /** The only cluster that the process may join. */
  readonly expectedClusterId?: bigint | undefined;
  /** Set by `--initial-cluster-state=existing`. */
  readonly isExisting?: boolean;
}

export type EmptyStep =
  | { readonly kind: "wait"; readonly wait: Wait }
  /** Store a claim with a new id and without founders. */
  | { readonly kind: "redraw" }
  /** Store the founders in the claim, unless a backup shows that a cluster has existed. */
  | { readonly kind: "promise"; readonly founders: readonly ClusterMember[] }
  /** Start as one of the claim's founders. */
  | { readonly kind: "found" }
  /** Start with an empty log as the member of this cluster that has the claim's id. */
  | {
      readonly kind: "join";
      readonly clusterId: bigint;
      readonly members: readonly ClusterMember[];
    };

const waitFor = (wait: Wait): EmptyStep => ({ kind: "wait", wait });

/**
 * The ids that were seen, and the expected one unless it is among them. The flag reads up to 16
 * digits as hexadecimal, but one id in 1,800 is that short in decimal, so either form matches.
 */
export function withExpected(seen: readonly bigint[], expected: bigint | undefined): Set<bigint> {
  if (expected === undefined || seen.map(String).includes(idToHex(expected))) return new Set(seen);
  return new Set([expected, ...seen]);
}

/** The next step of an empty process. */
export function decideEmpty(survey: Survey, claim: Claim, witness: Witness): EmptyStep {
  const { name, list, answers } = survey;
  const { expectedClusterId, isExisting } = witness;
  const line = lineOf(list, name);
  if (line === undefined) return waitFor(waits.notListed(name));
  const seen = clusterIdsOf(list, answers);
  const all = withExpected(seen, expectedClusterId);
  if (all.size > 1) return waitFor(waits.twoClusters([...all], list, answers));
  if (seen.length > 0) return decideJoining(survey, line, claim);
  if (expectedClusterId !== undefined)
    return waitFor(waits.expectedCluster(expectedClusterId, list, answers));
  return isExisting ? waitFor(waits.existing(list, answers)) : decideFounding(survey, claim);
}

function decideJoining(survey: Survey, line: Line, { id }: Claim): EmptyStep {
  const reports = servingReports(survey.list, survey.answers);
  const drill = possibleDrill(survey);
  if (drill !== undefined) return waitFor(drill);
  // A member publishes its client URLs when it has started, so an id that has them is used up.
  // So is the id of another line's member, whose volume was copied from the same image.
  const isOwn = (member: ClusterMember): boolean => standsFor(line, member);
  const usesId = (member: ClusterMember): boolean =>
    member.id === id && (member.clientUrls.length > 0 || !isOwn(member));
  if (reports.some(({ members, removedIds }) => removedIds.includes(id) || members.some(usesId)))
    return { kind: "redraw" };
  const naming = reports.find(({ members }) => members.some((member) => member.id === id));
  if (naming !== undefined)
    return { kind: "join", clusterId: naming.clusterId, members: naming.members };
  // A leader that is connected to all its members asks nobody, so only this process can tell.
  const isInUse = leaderAmong(reports)?.members.some(isOwn);
  const delay = isInUse ? waits.nameInUse(line.name) : waits.admission();
  return waitFor(obstacleAtLeader(survey, line) ?? delay);
}

/** A replica that leads may be in a drill, while silent or damaged voters have the real cluster. */
export function possibleDrill({ list, answers }: Survey): Wait | undefined {
  const voters = votingLines(list);
  const leader = leaderAmong(servingReports(list, answers));
  if (leader === undefined || clusterIdsOf(voters, answers).length > 0) return undefined;
  const mayHaveData = voters.some((line) => answerOf(line, answers).state !== "empty");
  return mayHaveData ? waits.replicaLeads(leader.name, voters, answers) : undefined;
}

/** Why the leader cannot add this line; undefined if it can. */
export function obstacleAtLeader({ list, answers }: Survey, line: Line): Wait | undefined {
  const reports = servingReports(list, answers);
  const leader = leaderAmong(reports);
  if (leader === undefined) {
    const hasLeader = reports.some((report) => report.leader !== 0n);
    return hasLeader ? waits.silentLeader(list, answers) : waits.noQuorum(list, answers);
  }
  return hasLine(leader.list, line) ? undefined : waits.otherLists([leader.name]);
}

function decideFounding(survey: Survey, claim: Claim): EmptyStep {
  const { list, answers } = survey;
  const voters = votingLines(list);
  if (lineOf(voters, survey.name) === undefined)
    return waitFor(waits.replicaFoundsNone(voters, answers));
  const reports = voters
    .map((line) => answerOf(line, answers))
    .filter((one) => one.state === "empty");
  if (reports.length < voters.length) return waitFor(waits.founders(voters, answers));
  const differing = reports.filter((report) => !isSameList(report.list, list));
  if (differing.length > 0) return waitFor(waits.otherLists(differing.map(({ name }) => name)));
  // Volumes that were copied from one image have the same id.
  if (reports.filter(({ id }) => id === claim.id).length > 1) return { kind: "redraw" };
  const founders = voters
    .map(({ name, url }, at): ClusterMember => {
      return { id: reports[at]!.id, name, peerUrls: [url], clientUrls: [], isLearner: false };
    })
    .sort((a, b) => (a.id < b.id ? -1 : 1));
  const hasPromised = (one: Claim): boolean =>
    membersToJson(one.founders) === membersToJson(founders);
  const isOutdated = (one: Claim): boolean => one.founders.length > 0 && !hasPromised(one);
  if (isOutdated(claim)) return { kind: "redraw" };
  if (reports.every(hasPromised)) return { kind: "found" };
  // A process with an outdated promise will draw a new id, which would outdate a promise made now.
  const mustWait = hasPromised(claim) || reports.some(isOutdated);
  if (!mustWait && new Set(founders.map(({ id }) => id)).size === voters.length)
    return { kind: "promise", founders };
  return waitFor(
    waits.promises(reports.filter((one) => !hasPromised(one)).map(({ name }) => name)),
  );
}

/**
 * Why a removed member stays idle. Undefined if its own list and that of its cluster's leader name
 * it again: it may then put its data aside, and go on as an empty process.
 */
export function decideRemoved(survey: Survey, clusterId: bigint): Wait | undefined {
  const { name, list, answers } = survey;
  const line = lineOf(list, name);
  if (line === undefined) return waits.removed(name);
  const all = new Set([clusterId, ...clusterIdsOf(list, answers)]);
  return all.size > 1 ? waits.twoClusters([...all], list, answers) : obstacleAtLeader(survey, line);
}
