/** The members of a cluster, and how each has answered. A replacement has no other state. */
import { EXIT, Exit } from "../../../common/command-line/index.ts";
import { readableText } from "../../../common/base/index.ts";

/**
 * `up`: the member answers, and has a leader. `down`: no connection to it opens. `unclear`: the
 * member may be running, but cannot be counted on. `unstarted`: it has never served.
 */
export type Health =
  | { readonly kind: "up"; readonly endpoint: string; readonly isLeader: boolean }
  | { readonly kind: "down" | "unclear" | "unstarted"; readonly why: string };

export const UNSTARTED: Health = { kind: "unstarted", why: "it has not started, or not caught up" };

export interface Member {
  readonly id: bigint;
  /** Empty until the member has started, and has received the log up to that moment. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly isLearner: boolean;
  /** Set for a learner that the leader's members file lists as a replica. */
  readonly isReplica?: boolean;
  readonly health: Health;
}

/** Ends the command: the replacement cannot go on as the cluster is. */
export class Refusal extends Exit {
  /** Names and URLs in `why` come from the cluster, so control characters are escaped. */
  constructor(why: string) {
    super(EXIT.error, why.split("\n").map(readableText).join("\n"));
  }
}

export const isUp = ({ health }: Member): boolean => health.kind === "up";

export const isLeader = ({ health }: Member): boolean => health.kind === "up" && health.isLeader;

export const votersOf = (members: readonly Member[]): Member[] =>
  members.filter(({ isLearner }) => !isLearner);

export const hexId = ({ id }: Pick<Member, "id">): string => id.toString(16);

/**
 * The name and the id, such as `m3 (7da97974c03b0e89)`, or only the id if the member has no name
 * yet.
 */
export function label(member: Pick<Member, "id" | "name">): string {
  return member.name === "" ? hexId(member) : `${readableText(member.name)} (${hexId(member)})`;
}

export function sharesUrl({ peerUrls }: Member, urls: readonly string[]): boolean {
  return peerUrls.some((url) => urls.includes(url));
}

export function hasUrls({ peerUrls }: Member, urls: readonly string[]): boolean {
  return peerUrls.toSorted().join() === urls.toSorted().join();
}
