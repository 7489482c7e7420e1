import { asStatusError, auth, cluster, roleOf, StatusError } from "../../../client/core/index.ts";
import {
  alarmsOf,
  diagnose,
  examine,
  holderRows,
  lagOf,
  makeReport,
  type ExaminedMember,
  presenceOf,
  programOf,
  quotaOf,
} from "../../../client/doctor/index.ts";
import { Problem } from "../../../server/http-api/index.ts";
import { type Connection, standbyFindings } from "../access/connection.ts";
import type { ActivityInfo, ClusterInfo, MemberInfo } from "./cluster-types.ts";
import type { ApiRequest } from "./request.ts";

const ACTIVITY_MS = 1000;
const ACTIVITY_ROWS_MAX = 20;
const DEPTH = { usual: 2, max: 16 };

/**
 * Succeeds only if the cluster has a leader. It reads the member list, since a read of a key would
 * appear in the cluster's activity.
 */
export async function probeCluster({ client, context }: ApiRequest): Promise<object> {
  await client.call(cluster.memberList, { linearizable: true }, context);
  return {};
}

export async function getCluster(request: ApiRequest): Promise<ClusterInfo> {
  const { principal, isTeam } = request;
  // Members serve their metrics to any client certificate. A team's console uses its certificate
  // for that only if the user has the role root.
  const metricsRefusal =
    !isTeam || (await isRoot(request))
      ? undefined
      : "a team's console shows metrics only to the role root";
  const tls = await principal.tls();
  const examination = await examine(principal.survey, { tls, metricsRefusal });
  const { nowMs, members } = examination;
  return {
    timeMs: nowMs,
    ...diagnose(examination),
    members: members.map((member) => memberInfo(member, members)),
    alarms: alarmsOf(members),
    holders: holderRows(members),
  };
}

/**
 * What a team's console shows in place of `getCluster` while the cluster cannot confirm a sign-in.
 * Undefined if no member is damaged or waits for its members file.
 */
export async function getWaits(connection: Connection): Promise<ClusterInfo | undefined> {
  const findings = await standbyFindings(connection);
  if (findings.length === 0) return undefined;
  const cause = "a team's console needs a leader to confirm your sign-in; run `quordctl doctor`";
  return {
    timeMs: Date.now(),
    verdict: findings.some(({ level }) => level === "critical") ? "critical" : "unknown",
    findings,
    unchecked: [{ what: "Everything else", cause }],
    members: [],
    alarms: [],
  };
}

async function isRoot({ client, context }: ApiRequest): Promise<boolean> {
  const answer = await client.call(auth.roleList, {}, context).catch(asStatusError);
  return !(answer instanceof StatusError);
}

function memberInfo(member: ExaminedMember, all: readonly ExaminedMember[]): MemberInfo {
  const { id, name, endpoint, status, metrics, error, replica } = member;
  const isLeaderless = status?.leader === 0n || error?.kind === "leaderless";
  const isDown = ["down", "disconnected", "unstarted"].includes(presenceOf(member, all));
  const isSilentLeader = status === undefined && namedLeader(all) === id;
  const role = isSilentLeader ? "leader" : replica ? "replica" : roleOf(member);
  return {
    id: id.toString(16),
    name,
    endpoint,
    role: isDown ? "down" : isLeaderless ? "leaderless" : role,
    replica,
    status: status && {
      version: programOf(member),
      term: Number(status.raftTerm),
      revision: status.header.revision,
      lag: lagOf(member, all),
      sizeBytes: status.dbSize,
      usedBytes: status.dbSizeInUse,
      quotaBytes: quotaOf(member),
    },
    metrics,
  };
}

/**
 * The leader that the voters of the latest term name. Learners do not count, because they go on
 * naming a leader that is gone.
 */
function namedLeader(members: readonly ExaminedMember[]): bigint | undefined {
  const statuses = members.flatMap(({ status, isLearner }) => (isLearner ? [] : (status ?? [])));
  const term = Math.max(...statuses.map(({ raftTerm }) => Number(raftTerm)));
  return statuses.find(({ raftTerm, leader }) => Number(raftTerm) === term && leader !== 0n)
    ?.leader;
}

export async function getActivity({ principal, query }: ApiRequest): Promise<ActivityInfo> {
  const depth = query.number("depth", { max: DEPTH.max }) ?? DEPTH.usual;
  const readings = await principal.survey.measure({ durationMs: ACTIVITY_MS, depth });
  const errors = readings.flatMap(({ error }) => error ?? []);
  const denial = errors.find(({ kind }) => kind === "denied");
  if (denial !== undefined) throw new Problem(403, denial.reason);
  if (errors.length === readings.length) {
    throw new Problem(503, errors[0]?.reason ?? "no member has reported its status");
  }
  const { prefixes, watchers = [], slow_requests = [] } = makeReport(readings, new Date());
  return {
    prefixes: prefixes?.slice(0, ACTIVITY_ROWS_MAX),
    watchers: watchers.slice(0, ACTIVITY_ROWS_MAX),
    slowRequests: slow_requests.slice(0, ACTIVITY_ROWS_MAX),
  };
}
