/** Lists, members and answers for stories. A letter is a name, and its code is the member's id. */
import type { ClusterMember, MemberRole } from "../cluster/index.ts";
import type { MemberList } from "./list.ts";
import type { Answers, DataReport, InCluster, Report } from "./report.ts";

export const CLUSTER_ID = 0xc1n;

export const idOf = (name: string): bigint => BigInt(name.charCodeAt(0));
export const urlOf = (name: string): string => `http://${name}:2380`;

export const listOf = (names: string, roles: Record<string, MemberRole> = {}): MemberList =>
  [...names].map((name) => {
    const [url, role] = [urlOf(name), roles[name]];
    return role === undefined ? { name, url } : { name, url, role };
  });

export function memberOf(name: string, more: Partial<ClusterMember> = {}): ClusterMember {
  const peerUrls = [urlOf(name)];
  return { id: idOf(name), name, peerUrls, clientUrls: [], isLearner: false, ...more };
}

export const membersOf = (names: string): ClusterMember[] => [...names].map((one) => memberOf(one));

const processOf = (name: string, names: string): Pick<Report, "name" | "list" | "processId"> => ({
  name,
  list: listOf(names),
  processId: idOf(name),
});

/** The report of an empty process that has the list `names`. */
export function empty(name: string, names: string, more: object = {}): Report {
  return { state: "empty", id: idOf(name), founders: [], ...processOf(name, names), ...more };
}

/** The report of a member that has the list `names`, and whose leader is a. */
export function serving(name: string, names: string, more: object = {}): Report<InCluster> {
  const cluster = { clusterId: CLUSTER_ID, leader: idOf("a"), members: [], removedIds: [] };
  const own = { id: idOf(name), isStarting: false, heardIds: [], ...processOf(name, names) };
  return { state: "member", ...own, ...cluster, ...more };
}

/** The report of a process that has data with the members `names`, and does not serve it. */
export function standby(name: string, names: string, more: object = {}): DataReport {
  const data = { id: idOf(name), clusterId: CLUSTER_ID, members: membersOf(names), removedIds: [] };
  return { state: "standby", ...data, ...processOf(name, names), ...more };
}

/** The report of a process with damaged data that has the list `names`. */
export function damaged(name: string, names: string, more: object = {}): Report {
  const own = { clusterId: CLUSTER_ID, wantsReplacement: true, ...processOf(name, names) };
  return { state: "damaged", ...own, ...more };
}

/** Each report is the answer at the URL of its name. */
export const answersOf = (...reports: Report[]): Answers =>
  new Map(reports.map((report) => [urlOf(report.name), report]));
