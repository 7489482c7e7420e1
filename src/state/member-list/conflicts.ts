/**
 * Whether a process may serve the data that it has. It stands by if the data is a copy of another
 * member's, if a takeover has replaced its cluster, if the listed members have split and it is not
 * with the majority, or if it is to force a new cluster beside a working one. Each rule needs an
 * answer or the member's own data as its evidence, so silence never stops a member. Stopping a
 * running member takes more evidence than refusing a start. The lines of replicas, and the members
 * of a cluster that this one has replaced, count toward no majority.
 */
import type { ClusterMember } from "../cluster/index.ts";
import { hasLine, type Line, lineOf, standsFor, votingLines } from "./list.ts";
import { isMajority, isQuorum, leaderWithQuorum } from "./quorum.ts";
import {
  type Answer,
  type Answers,
  answerOf,
  type DataReport,
  hasData,
  hasReplaced,
  leaderAmong,
  servingReports,
} from "./report.ts";
import { type Wait, waits } from "./waits.ts";

export type StartStep =
  | { readonly kind: "start" }
  /** Start without `--force-new-cluster`: the cluster has its quorum as soon as this member runs. */
  | { readonly kind: "unforce" }
  | { readonly kind: "wait"; readonly wait: Wait };

/** The next step of a process that has data, and does not serve it. `own` is its own report. */
export function decideStart(
  own: DataReport,
  answers: Answers,
  { isForced }: { readonly isForced: boolean },
): StartStep {
  const peers = peersOf(own, answers);
  const canServe = (other: DataReport): boolean =>
    hasLeader(other) || isQuorum(other.members, [other, ...peersOf(other, answers)]);
  const wait =
    replaced(own, answers) ??
    copyAtStart(own, peers) ??
    splitOff(own, answers) ??
    inMinority(own, answers, canServe);
  if (wait !== undefined) return { kind: "wait", wait };
  return isForced ? decideForcing(own, peers) : { kind: "start" };
}

/** Why a running member must stop and stand by, as after a start among silent peers. */
export function conflictWhileRunning(own: DataReport, answers: Answers): Wait | undefined {
  const line = lineOf(own.list, own.name);
  if (line === undefined) return undefined;
  // A file that was meant for another cluster must not stop this one.
  const atLine = answerOf(line, answers);
  if (hasData(atLine) && atLine.clusterId !== own.clusterId) return undefined;
  const isRival = (other: DataReport): boolean => hasLeader(other) && hasLine(other.list, line);
  return (
    replaced(own, answers) ??
    copyWhileRunning(own, answers) ??
    splitOff(own, answers) ??
    inMinority(own, answers, isRival)
  );
}

/**
 * The answers by which a process that stands by decides. An answer about data counts until the same
 * name reports that the data is gone. Otherwise a reboot or an election would let the process in.
 */
export function rememberAnswers(earlier: Answers, latest: Answers): Answers {
  const choose = (old: Answer | undefined, now: Answer): Answer => {
    if (old === undefined || !hasData(old)) return now;
    if (now.state === "silent" || now.state === "damaged" || now.name !== old.name) return old;
    const isSameData = hasData(now) && now.id === old.id && now.clusterId === old.clusterId;
    return isSameData && old.state === "member" ? old : now;
  };
  return new Map([...latest].map(([url, now]) => [url, choose(earlier.get(url), now)]));
}

/** Whether another process has data with the same cluster id. One process may answer at two URLs. */
const isPeer = (own: DataReport, other: Answer): other is DataReport =>
  hasData(other) && other.clusterId === own.clusterId && other.processId !== own.processId;

const peersOf = (own: DataReport, answers: Answers): DataReport[] =>
  [...answers.values()].filter((one) => isPeer(own, one));

const memberIn = (report: DataReport | undefined, id: bigint): ClusterMember | undefined =>
  report?.members.find((member) => member.id === id);

const hasLeader = (report: DataReport): boolean =>
  report.state === "member" && report.leader !== 0n;

/**
 * A cluster gives way when its successor answers in the place of one of its voters, because clients
 * reach both. The file may be wrong, and the stored members may lag, so both must name that voter.
 * Otherwise a drill on a replica could stop a member.
 */
function replaced(own: DataReport, answers: Answers): Wait | undefined {
  const voters = own.members.filter(({ isLearner }) => !isLearner);
  const successor = votingLines(own.list)
    .filter((line) => voters.some((voter) => standsFor(line, voter)))
    .find((line) => hasReplaced(answerOf(line, answers), own.clusterId));
  return successor && waits.replaced(successor.name);
}

/**
 * A copy stands by while the id runs elsewhere, or while its owner is listed under another name. Of
 * two copies that do not run yet, one starts only if it fits the stored member better.
 */
function copyAtStart(own: DataReport, peers: readonly DataReport[]): Wait | undefined {
  const leader = leaderAmong(peers.filter((one) => one.state === "member"));
  const owner = memberIn(leader, own.id) ?? memberIn(own, own.id);
  const fitOf = ({ name, list }: DataReport): number => {
    if (owner?.peerUrls.some((url) => url === lineOf(list, name)?.url)) return 2;
    return owner?.name === name ? 1 : 0;
  };
  const twin = peers.find(
    (one) => one.id === own.id && (one.state === "member" || fitOf(one) >= fitOf(own)),
  );
  if (twin !== undefined) return waits.idInUse(twin);
  const isOwnerListed = owner !== undefined && lineOf(own.list, owner.name) !== undefined;
  return isOwnerListed && fitOf(own) === 0 ? waits.copiedData(owner.name) : undefined;
}

/** Of two running copies, one stays only if most listed members have the id at its URL. */
function copyWhileRunning(own: DataReport, answers: Answers): Wait | undefined {
  const isTwin = (one: Answer): boolean => isPeer(own, one) && one.id === own.id;
  const ownUrl = lineOf(own.list, own.name)!.url;
  const backsOwn = (line: Line): boolean => {
    const answer = answerOf(line, answers);
    if (answer.state !== "member" || isTwin(answer)) return false;
    return memberIn(answer, own.id)?.peerUrls.includes(ownUrl) === true;
  };
  const twin = peersOf(own, answers).find((one) => isTwin(one) && one.state === "member");
  const isBacked = isMajority(votingLines(own.list), backsOwn);
  return twin === undefined || isBacked ? undefined : waits.idInUse(twin);
}

/**
 * A forced cluster keeps the id of the old one, and so may a repeated restore. It stands by if most
 * listed members are outside it, and have a quorum. To differ from a member that only lags, it must
 * have removed one of their members, or this process must have led alone.
 */
function splitOff(own: DataReport, answers: Answers): Wait | undefined {
  const reports = servingReports(own.list, answers);
  const outside = reports.filter((one) => isPeer(own, one) && memberIn(own, one.id) === undefined);
  const ownReports = reports.filter(({ processId }) => processId === own.processId);
  const hasLedAlone = leaderWithQuorum(ownReports) !== undefined;
  const leader = leaderWithQuorum(outside);
  const isOldCluster =
    leader !== undefined &&
    (hasLedAlone || leader.members.some(({ id }) => own.removedIds.includes(id)));
  const names = outside.map(({ name }) => name);
  return isOldCluster && isMajority(votingLines(own.list), ({ name }) => names.includes(name))
    ? waits.splitOff(names)
    : undefined;
}

/**
 * Only lines with data count, so that new lines do not cost a cluster its majority. A silent line
 * counts for the cluster that has it as a member, and for the own one if both have.
 */
function inMinority(
  own: DataReport,
  answers: Answers,
  isRival: (other: DataReport) => boolean,
): Wait | undefined {
  // A member that has just joined knows of a takeover only through its peers.
  const ownSide = [own, ...peersOf(own, answers)];
  const isReplaced = (answer: Answer): boolean =>
    hasData(answer) && ownSide.some((one) => hasReplaced(one, answer.clusterId));
  const lines = votingLines(own.list).filter(
    (line) => line.name === own.name || !isReplaced(answerOf(line, answers)),
  );
  const reports = lines.map((line) => answerOf(line, answers)).filter(hasData);
  const strangers = reports.filter((one) => isOtherCluster(own, one));
  if (!strangers.some(isRival)) return undefined;
  const sides = lines.flatMap((line): DataReport | [] => {
    const answer = line.name === own.name ? own : answerOf(line, answers);
    if (answer.state !== "silent") return hasData(answer) ? answer : [];
    const knowsLine = ({ members }: DataReport): boolean =>
      members.some((member) => standsFor(line, member));
    return [own, ...strangers].find(knowsLine) ?? [];
  });
  const isWithOwn = (side: DataReport): boolean => !isOtherCluster(own, side);
  return isMajority(sides, isWithOwn) ? undefined : waits.minority(own.list, answers);
}

/** Two members that have removed each other cannot have one history, whatever their cluster ids. */
function isOtherCluster(a: DataReport, b: DataReport): boolean {
  const hasRemoved = ({ id, removedIds }: DataReport, other: DataReport): boolean =>
    removedIds.includes(other.id) && !removedIds.includes(id);
  return a.clusterId !== b.clusterId || (hasRemoved(a, b) && hasRemoved(b, a));
}

/** A majority that is up with its data counts as a quorum, also while it starts or elects. */
function decideForcing(own: DataReport, peers: readonly DataReport[]): StartStep {
  const others = peers.filter(({ id }) => id !== own.id);
  // A member that is still catching up has the members of an earlier time.
  const voters = others.filter((one) => memberIn(one, one.id)?.isLearner === false);
  if (voters.some(({ members }) => isQuorum(members, others)))
    return { kind: "wait", wait: waits.forcing(voters.map(({ name }) => name)) };
  const willing = others.filter(({ removedIds }) => !removedIds.includes(own.id));
  const completesQuorum = [own, ...voters].some(
    ({ members }) => !isQuorum(members, [own]) && isQuorum(members, [own, ...willing]),
  );
  return { kind: completesQuorum ? "unforce" : "start" };
}
