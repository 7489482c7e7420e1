/** The state of a process. Its report, its page and its readiness are computed from this value. */
import {
  type Claim,
  type InCluster,
  type MemberData,
  type Presence,
  type Wait,
  waits,
} from "../../state/member-list/index.ts";
import type { Damage } from "../data-dir/index.ts";
import type { Ids, LinksPort, MemberPort } from "./ports.ts";

export type ProcessState =
  /** The process has no data. `claim` is missing until it is stored. */
  | { readonly kind: "empty"; readonly claim?: Claim }
  /** The process is about to serve its data, or must not. `data` is missing until it is read. */
  | { readonly kind: "standby"; readonly data?: MemberData }
  | ({ readonly kind: "member" } & Running)
  | { readonly kind: "removed"; readonly ids: Ids }
  | { readonly kind: "damaged"; readonly damage: Damage; readonly wantsReplacement?: boolean };

interface Running {
  readonly member: MemberPort;
  readonly links: LinksPort;
  readonly readiness: Readiness;
}

/** A member is starting until it serves clients, and then waits until it is ready. */
export type Readiness = "starting" | Wait | "ready";

/** What the process tells its peers. Undefined while it cannot say who it is. */
export function presenceOf(state: ProcessState): Presence | undefined {
  switch (state.kind) {
    case "empty":
      return state.claim && { state: "empty", id: state.claim.id, founders: state.claim.founders };
    case "standby":
      return state.data && { ...state.data, state: "standby" };
    case "member":
      // A member that has halted on damage must not count toward a quorum.
      return state.member.isStopped ? undefined : inCluster(state);
    case "removed":
      return { state: "removed", id: state.ids.memberId, clusterId: state.ids.clusterId };
    case "damaged": {
      const { damage, wantsReplacement = false } = state;
      return { state: "damaged", clusterId: damage.ids?.clusterId ?? 0n, wantsReplacement };
    }
  }
}

function inCluster({ member, links, readiness }: Running): InCluster {
  const isStarting = readiness === "starting";
  return { state: "member", ...factsOf(member), isStarting, heardIds: links.heardIds() };
}

/** Undefined if the process has no data that it could serve. */
export function readinessOf(state: ProcessState): Readiness | undefined {
  if (state.kind === "standby") return "starting";
  return state.kind === "member" ? state.readiness : undefined;
}

/** Why a process with data is not ready. */
export function obstacleOf(state: ProcessState): Wait | undefined {
  const readiness = readinessOf(state);
  if (readiness === "starting") return waits.notReady("is starting");
  return readiness === "ready" ? undefined : readiness;
}

/** What both a member's report and its decisions need. */
export function factsOf({
  ids: { memberId: id, clusterId },
  leader,
  state: { members },
}: MemberPort): MemberData & { readonly leader: bigint } {
  return { id, clusterId, leader, members: members.list(), removedIds: members.removedIds() };
}
