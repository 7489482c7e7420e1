/**
 * One round of a process: it asks its peers, the production code of `state/member-list` decides,
 * and the decision is carried out as `server/members-file` does.
 */
import { carryOut, type Change, refusalOf } from "../../../../src/state/cluster/index.ts";
import { clusterId } from "../../../../src/state/member-ids/index.ts";
import {
  type Claim,
  decideDamaged,
  decideEmpty,
  decideRemoved,
  type InCluster,
  judgeRemoval,
  reconcile,
  type Survey,
} from "../../../../src/state/member-list/index.ts";
import { answersOf } from "../../../../src/state/member-list/testkit.ts";
import { membersWith } from "../roster.ts";
import type { Kind } from "../search.ts";
import type { Event } from "./stories.ts";
import {
  type Cluster,
  emptied,
  hasQuorum,
  type Process,
  runs,
  serving,
  withPresence,
} from "./world.ts";

/** What one process does, or what happens to it. */
export interface Action {
  readonly text: string;
  readonly process: Process;
  /** A cluster that is new or has changed. */
  readonly cluster?: Cluster;
  readonly change?: Change;
  readonly cost?: Kind;
  readonly event?: Event;
}

/** The peers that are not `reached` are silent, unless the process has heard them before. */
export function round(
  before: Process,
  reached: readonly Process[],
  cluster: Cluster | undefined,
): Action {
  const { report, heard } = before;
  const process = { ...before, heard: [] };
  const answers = answersOf(...reached.map((peer) => peer.report), ...heard, report);
  const survey = { name: report.name, list: report.list, answers };
  if (report.state === "empty") return roundOfEmpty(process, report, survey);
  if (report.state === "member")
    return roundOfMember(process, report, survey, cluster!, [process, ...reached]);
  const isDamaged = report.state === "damaged";
  const wait = isDamaged ? decideDamaged(survey, {}) : decideRemoved(survey, report.clusterId);
  if (wait === undefined)
    return { text: "puts its data aside", process: emptied(process), event: "data put aside" };
  const lacksQuorum = isDamaged && wait.reason === "no-quorum";
  return {
    text: "waits",
    process,
    ...(lacksQuorum && { event: "repair without a quorum refused" }),
  };
}

function roundOfEmpty(process: Process, claim: Claim, survey: Survey): Action {
  const step = decideEmpty(survey, claim, {});
  switch (step.kind) {
    case "wait":
      return { text: "waits", process };
    case "redraw":
      return {
        text: "draws a new id",
        process: emptied(process),
        cost: "redraws",
        event: "redraw",
      };
    case "promise": {
      const { founders } = step;
      const promised = withPresence(process, { state: "empty", id: claim.id, founders });
      return { text: `promises ${founders.map(({ id }) => id)}`, process: promised };
    }
    case "found": {
      const cluster = foundedBy(claim.founders);
      return { text: "founds", process: serving(process, cluster), cluster, event: "founding" };
    }
    case "join": {
      const roster = { members: step.members, removedIds: [] };
      const joined = serving(process, { id: step.clusterId, roster, leader: 0n });
      return { text: "joins", process: joined, event: "join" };
    }
  }
}

export function foundedBy(members: Claim["founders"]): Cluster {
  const founderIds = members.map(({ id }) => id);
  return { id: clusterId(founderIds), founderIds, roster: { members, removedIds: [] }, leader: 0n };
}

function roundOfMember(
  process: Process,
  own: InCluster,
  { list, answers }: Survey,
  cluster: Cluster,
  group: readonly Process[],
): Action {
  // A doubt ends after a time, so it counts as a removal too.
  const removal = judgeRemoval(own, answers, { wasRefused: false });
  if (removal === "certain" || removal === "doubtful") {
    const removed = withPresence(process, { state: "removed", id: own.id, clusterId: cluster.id });
    return { text: "stops as removed", process: removed, event: "removal noticed" };
  }
  // This stands for the linearizable read with which a leader confirms its lead.
  const leads = own.leader === own.id && cluster.leader === own.id && hasQuorum(cluster, group);
  if (!leads) return { text: "waits", process };
  const isActive = (id: bigint): boolean => runs(id, cluster, group);
  const state = { ...own, isActive, isCaughtUp: isActive, isGone: (id: bigint) => !isActive(id) };
  const step = reconcile(list, state, answers);
  if (step.kind === "transfer") {
    const next = { ...cluster, leader: step.to };
    const text = `hands over to ${step.to}`;
    return { text, process: serving(process, next), cluster: next, event: "transfer" };
  }
  if (step.kind !== "change") return { text: "waits", process };
  const { change, why } = step;
  const members = membersWith(cluster.roster);
  if (refusalOf(change, members, { learnersMax: 1 })) return { text: "is refused", process };
  carryOut(change, members);
  const next = { ...cluster, roster: members.roster() };
  const text = `commits "${change.kind} ${change.id}", since ${why}`;
  return { text, process: serving(process, next), cluster: next, change, event: change.kind };
}
