/** Lists, members and answers for stories. A letter is a name, and its code is the member's id. */
import type { ClusterMember } from "../cluster/index.ts";
import type { MemberList } from "./list.ts";
import type { Answers, Report } from "./report.ts";

export const CLUSTER_ID = 0xc1n;

export const idOf = (name: string): bigint => BigInt(name.charCodeAt(0));
export const urlOf = (name: string): string => `http://${name}:2380`;

export const listOf = (names: string): MemberList =>
  [...names].map((name) => ({ name, url: urlOf(name) }));

export function memberOf(name: string, more: Partial<ClusterMember> = {}): ClusterMember {
  const peerUrls = [urlOf(name)];
  return { id: idOf(name), name, peerUrls, clientUrls: [], isLearner: false, ...more };
}

export const membersOf = (names: string): ClusterMember[] => [...names].map((one) => memberOf(one));

/** The report of an empty process that has the list `names`. */
export function empty(name: string, names: string, more: object = {}): Report {
  return { state: "empty", id: idOf(name), founders: [], name, list: listOf(names), ...more };
}

/** The report of a member that has the list `names`, and whose leader is a. */
export function serving(name: string, names: string, more: object = {}): Report {
  const cluster = { clusterId: CLUSTER_ID, leader: idOf("a"), members: [], removedIds: [] };
  const own = { id: idOf(name), isStarting: false, name, list: listOf(names) };
  return { state: "member", ...own, ...cluster, ...more };
}

/** The report of a process with damaged data that has the list `names`. */
export function damaged(name: string, names: string, more: object = {}): Report {
  const own = { clusterId: CLUSTER_ID, wantsReplacement: true, name, list: listOf(names) };
  return { state: "damaged", ...own, ...more };
}

/** Each report is the answer at the URL of its name. */
export const answersOf = (...reports: Report[]): Answers =>
  new Map(reports.map((report) => [urlOf(report.name), report]));
